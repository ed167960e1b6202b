import { type Clock, hostOf, socketAddress } from "../../../base/mod.ts";
import { knock, lookUp } from "../../../lib/probe/mod.ts";
import type { CommandBodies, Node } from "../../../model/mod.ts";
import { isPublicCandidate, parsePublicAddress, siteOf } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { RejectedError } from "../rejected_error.ts";

/**
 * Checks the public addresses that an update adds, as far as the leader can tell from where it is. Silence says nothing
 * against one: a worker listens on no TCP port.
 *
 * @throws {RejectedError} when a name has no address, or an address leads to a different host
 */
export async function checkNewPublicAddresses(
  { id, role, publicAddresses = [] }: CommandBodies["node.update"],
  { state, self, clock }: {
    readonly state: ClusterState;
    readonly self: Node;
    readonly clock: Clock;
  },
): Promise<void> {
  const node = state.nodes.get(id);
  if (node === undefined) return;
  const { hostname } = node.facts;
  const added = publicAddresses.filter((address) => !node.publicAddresses?.includes(address));
  await Promise.all(added.map(async (address) => {
    const { host, port } = parsePublicAddress(address);
    const found = await lookUp(host);
    if (found.length === 0) {
      throw refuse(`The leader ${self.facts.hostname} cannot resolve the name ${host}`);
    }
    if (found.includes(host) && !isPublicCandidate(host)) {
      throw refuse(`No other host can reach ${hostname} at ${host}`);
    }
    const refusals = await Promise.all(
      found.filter(isPublicCandidate).map(async (ip) => {
        if (hasAddress(node, ip)) return null;
        const owner = state.nodes.values().find((other) =>
          siteOf(other) === siteOf(self) && hasAddress(other, ip)
        );
        if (owner !== undefined) return `${ip} is the address of ${owner.facts.hostname}`;
        if (node.role === "manager" || role === "manager") return null;
        const target = socketAddress(ip, port);
        return await knock(target, clock)
          ? `a different server answers at ${target.address}`
          : null;
      }),
    );
    if (refusals.length > 0 && !refusals.includes(null)) {
      throw refuse(`${address} does not lead to ${hostname}: ${refusals[0]}`);
    }
  }));
}

function hasAddress({ facts }: Node, ip: string): boolean {
  return facts.vtepAddress === ip || hostOf(facts.controlAddress) === ip;
}

function refuse(message: string): RejectedError {
  return new RejectedError({ code: "address-unreachable", message, field: "/publicAddresses" });
}
