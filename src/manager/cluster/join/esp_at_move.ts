import type { Random } from "../../../base/mod.ts";
import type { MoveTest, Node } from "../../../model/mod.ts";
import {
  formatBlockedMove,
  formatUntestedMove,
  ownSiteCommand,
  siteOf,
} from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import type { SiteProofs } from "../nodes/site_proofs.ts";
import { PROBE_BYTES } from "./site_probe.ts";
import type { TransportTests } from "./transport_tests.ts";

/** What {@linkcode testEspAtMove} needs. */
export interface EspAtMoveOptions {
  readonly state: ClusterState;
  readonly random: Random;
  readonly proofs: Pick<SiteProofs, "requireForUpdate">;
  readonly transports: TransportTests;
}

/**
 * Tests ESP for a member that someone wants to move into a site with members. It changes nothing.
 *
 * @throws {RejectedError} `address-unreachable` if the site cannot reach the host at all, which would look like blocked ESP
 */
export async function testEspAtMove(
  { state, random, proofs, transports }: EspAtMoveOptions,
  node: Node,
  site: string,
): Promise<MoveTest> {
  if (site === siteOf(node) || !state.siteMembers.has(site)) {
    return { isEspBlocked: false, warnings: [] };
  }
  await proofs.requireForUpdate({ id: node.id, site });
  const peer = transports.referenceIn(site);
  const result = peer && await transports.test("esp", peer, node, random.bytes(PROBE_BYTES));
  const networks = state.networksOfNode(node.id).flatMap((id) => state.networks.get(id) ?? [])
    .filter(({ keys }) => keys !== null).map(({ name }) => name).sort();
  // A host that is alone in its site can have that name again.
  const taken = [...state.siteMembers].filter(([, ids]) => ids.size > 1 || !ids.has(node.id));
  const move = { node, site, networks, undo: ownSiteCommand(node, taken.map(([name]) => name)) };
  if (peer !== undefined && result === "blocked") {
    const warnings = state.hasEncryptedNetworks ? [formatBlockedMove(move, peer)] : [];
    return { isEspBlocked: true, warnings };
  }
  const isAtRisk = result !== "passed" && networks.length > 0;
  return { isEspBlocked: false, warnings: isAtRisk ? [formatUntestedMove(move)] : [] };
}
