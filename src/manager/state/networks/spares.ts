/**
 * A spare is an endpoint without names that its host may give to a workload while no leader answers. So the state never
 * knows whether one is in use. It goes when its host gives it back, or loses the network.
 */
import { present } from "../../../base/mod.ts";
import type { Network, NewEndpoint } from "../../../model/mod.ts";
import { capacityOf, subnetsOf } from "../../../protocol/mod.ts";
import { requireLevel, SPARE } from "../levels.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { howToGrow } from "./ipam.ts";

/** The share of a subnet's addresses that new spares leave free. */
const FREE_SHARE = 1 / 4;

/** Checks the spares among new endpoints, whose nodes and networks exist. @throws {Rejected} */
export function requireRoomForSpares(tables: Tables, asked: readonly NewEndpoint[]): void {
  asked.forEach(({ id: _, networkId, nodeId, isSpare, ...chosen }, position) => {
    if (isSpare !== true) return;
    const field = `/endpoints/${position}/isSpare`;
    if (Object.keys(chosen).length > 0) rejectValue(field, "A spare endpoint takes no options");
    requireLevel(tables, SPARE, present(tables.nodes.get(nodeId), "The node of a spare"), field);
    const network = present(tables.networks.get(networkId), "The network");
    const { name, spare = 0 } = network;
    const added = asked.slice(0, position + 1).filter((one) => one.networkId === networkId);
    const own = [...tables.nodeIndex(nodeId).endpoints.ordered(), ...added].filter((one) =>
      one.isSpare && one.networkId === networkId && one.nodeId === nodeId
    );
    if (own.length > spare) {
      reject("quota-exceeded", `A host may have ${spare} spare endpoints on ${name}`, { field });
    }
    const { endpoints, kept } = tables.networkIndex(networkId);
    if (
      endpoints.size - kept.size + added.length <=
        capacityOf(network) * (1 - FREE_SHARE)
    ) return;
    reject(
      "subnet-exhausted",
      `Spares leave a quarter of ${
        subnetsOf(network).join(", ")
      } free, and ${name} has no room for more: lower the number ` +
        `with \`agent network update ${name} --spare N\`, or ${howToGrow(network)}`,
      { field },
    );
  });
}

/** A further sentence for a refusal because the subnet is full; empty if it has no spares. */
export function spareAdvice(tables: Tables, { id, name }: Network): string {
  const { length } = tables.networkIndex(id).endpoints.ordered().filter(({ isSpare }) => isSpare);
  return length === 0
    ? ""
    : `. Spares have ${length} of them: see \`agent network update ${name} --spare N\``;
}
