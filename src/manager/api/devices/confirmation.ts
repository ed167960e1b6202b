/** A committed entry ends no connection. Only the host that runs the tunnel can say that it has. */
import type { Id } from "../../../base/mod.ts";
import { DEVICES } from "../../../protocol/mod.ts";
import type { LeaderControl } from "../control.ts";

/** How long to wait for a host if its answer decides the request, and if the request succeeds without it. */
export const HOST_TIMEOUT_MS = { required: DEVICES.confirmMs + 500, optional: 3_000 } as const;

/** A host that has not confirmed a change. */
export interface Unconfirmed {
  readonly hostname: string;
  /** One or more complete sentences. */
  readonly reason: string;
}

/** Waits until these nodes have a network's tunnel as the state has it now, or none. Returns those that do not confirm that. */
export async function confirmTunnel(
  leader: LeaderControl,
  networkId: Id,
  need: keyof typeof HOST_TIMEOUT_MS,
  nodeIds: readonly Id[] = leader.peek().state.tunnelHostsOf(networkId),
): Promise<Unconfirmed[]> {
  const { state } = leader.peek();
  const gateway = state.devices.get(networkId)?.gateway;
  const answers = nodeIds.flatMap((id) => state.nodes.get(id) ?? []).map(async (node) => {
    const revision = gateway && state.deviceHostOf(gateway) === node ? gateway.revision : null;
    const question = {
      ask: "confirm",
      networkId,
      incarnation: state.incarnation,
      revision,
    } as const;
    const { problem } = await leader.askDeviceHost(node, question, HOST_TIMEOUT_MS[need]);
    if (problem === undefined) return [];
    const { hostname } = node.facts;
    const what = revision === null ? "that its tunnel is closed" : "the change";
    return [{
      hostname,
      reason: `${hostname} has not confirmed ${what}: ${problem.replace(/\.$/, "")}.`,
    }];
  });
  return (await Promise.all(answers)).flat();
}

/** Says who has not confirmed the end of a device's access, and how to end it without a leader. */
export function adviseBlock(
  unconfirmed: readonly Unconfirmed[],
  network: string,
  device: string,
): string {
  const hosts = unconfirmed.map(({ hostname }) => hostname).join(" and ");
  return `${unconfirmed.map(({ reason }) => reason).join(" ")}\n` +
    `To end access now, run \`agent device block ${network} ${device}\` on ${hosts}`;
}
