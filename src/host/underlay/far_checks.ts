import type { Id } from "../../base/mod.ts";
import { checkPairs, type CheckPorts, type NetworkToCheck } from "../../kernel/mod.ts";
import type { CheckedPath, CheckedPeer } from "../../model/mod.ts";
import { checkedPathOf, farMtuBytes, type WayBetweenSites } from "../../protocol/mod.ts";
import type { FarPaths } from "../mod.ts";

/** The values of `siteMtuBytes` that a check tries when frames of full size are lost. */
const TRIED_SETTINGS: readonly number[] = [
  ...[1500, 1492, 1460, 1440, 1420, 1400, 1380, 1360, 1340, 1320, 1300, 1280],
  ...[1240, 1200, 1100, 1000, 900, 800, 720],
];

const NO_PATH: CheckedPath = { way: "none", relayId: null, roundTripMs: null };

/** Ports of a check of peers in other sites. */
export interface FarCheckPorts extends CheckPorts {
  /** This host's paths. */
  readonly farPaths: FarPaths;
}

/**
 * Probes the peers of other sites. It wakes the pairs first, so the frames take the path that traffic would take.
 *
 * @param network with far addresses, and with the keys that carry it between sites
 * @throws when the network's far side is not up on this host
 */
export async function checkFarPeers(
  ports: FarCheckPorts,
  network: NetworkToCheck,
  { checkId, between }: { readonly checkId: Id; readonly between: WayBetweenSites },
): Promise<readonly CheckedPeer[]> {
  // A network may have been given a higher MTU than the far one. Its host then tells workloads to send less.
  const mtuBytes = Math.min(network.mtuBytes, farMtuBytes(between));
  const settings = lesserSettings(mtuBytes, between);
  const far = { lesserBytes: [...settings.keys()] };
  await ports.farPaths.wake(network.peers.map(({ nodeId }) => nodeId));
  const { peers, largestBytes } = await checkPairs(ports, { ...network, mtuBytes, far }, checkId);
  const paths = new Map(ports.farPaths.list()?.map((path) => [path.nodeId, path]));
  return peers.map((peer) => {
    const path = checkedPathOf(paths.get(peer.nodeId) ?? NO_PATH);
    const fittingMtuBytes = settings.get(largestBytes.get(peer.nodeId) ?? 0) ?? null;
    return { ...peer, far: { path, fittingMtuBytes } };
  });
}

/** Values of `siteMtuBytes` that lower this MTU of a network, by the MTU that follows from each. */
function lesserSettings(mtuBytes: number, between: WayBetweenSites): ReadonlyMap<number, number> {
  const mtuWith = (setting: number) => farMtuBytes({ ...between, mtuBytes: setting });
  const lesser = TRIED_SETTINGS.filter((setting) => mtuWith(setting) < mtuBytes);
  return new Map(lesser.map((setting) => [mtuWith(setting), setting]));
}
