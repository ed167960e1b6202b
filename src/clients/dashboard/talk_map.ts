import { type Id, plainBytes } from "../../base/mod.ts";
import { listed } from "../../health/mod.ts";
import type { PairRate } from "../../model/mod.ts";
import { formatLoss } from "./network_cards.ts";
import type { FoundNetwork, SearchResult } from "./search.ts";
import type { HostRow, Talk, TalkMap } from "./summary.ts";
import { compareNames, excerptOf } from "./words.ts";

/** Maximum number of hosts on the map. A drawing of more helps no reader. */
const MAX_HOSTS = 12;
/** Maximum number of talks. The map has room for both hosts of each. */
const MAX_TALKS = MAX_HOSTS / 2;

interface Candidate extends Pick<Talk, "kind" | "what" | "weight"> {
  readonly network: FoundNetwork;
  readonly nodeIds: readonly Id[];
}

/** Who talks to whom: failed checks first, then the busiest pairs, then the largest plain networks. */
export function talkMap(
  { networks, nodes, hostnameOf }: SearchResult,
  traffic: readonly PairRate[],
  rows: ReadonlyMap<Id, HostRow>,
): TalkMap {
  const foundOn = new Map(
    networks.map((one) => [one, new Set(one.endpoints.map(({ nodeId }) => nodeId))]),
  );
  const all = [...faults(networks), ...rates(networks, traffic), ...shares(networks)]
    .filter(({ network, nodeIds }) => nodeIds.some((id) => foundOn.get(network)?.has(id)));
  const talking = all.slice(0, MAX_TALKS).flatMap(({ nodeIds }) => nodeIds);
  const others = nodes.length > MAX_HOSTS ? [] : nodes.map(({ id }) => id);
  const drawn = [...new Set([...talking, ...others])].slice(0, MAX_HOSTS);
  return {
    hosts: drawn.flatMap((id) => rows.get(id) ?? []).sort((a, b) => compareNames(a.name, b.name)),
    talks: excerptOf(all, MAX_TALKS, ({ network, nodeIds, ...same }) => ({
      ...same,
      network: network.view.name,
      colour: network.colour,
      hosts: nodeIds.filter((id) => drawn.includes(id)).map(hostnameOf),
      who: whoOf(same.kind, nodeIds.map(hostnameOf)),
    })),
  };
}

function whoOf(kind: Talk["kind"], names: readonly string[]): string {
  return kind === "fault" ? names.join(" to ") : listed(names.toSorted(compareNames));
}

function* faults(networks: readonly FoundNetwork[]): Iterable<Candidate> {
  for (const network of networks) {
    for (const fault of network.check?.faults ?? []) {
      const nodeIds = [fault.from, fault.to];
      yield { kind: "fault", network, nodeIds, what: formatLoss(fault), weight: 0 };
    }
  }
}

function* rates(
  networks: readonly FoundNetwork[],
  traffic: readonly PairRate[],
): Iterable<Candidate> {
  const byId = new Map(networks.map((network) => [network.view.id, network]));
  for (const { networkId, nodeIds, bytesPerSecond } of traffic) {
    const network = byId.get(networkId);
    if (network === undefined) continue;
    const weight = bytesPerSecond / (traffic[0]?.bytesPerSecond ?? Infinity);
    yield { kind: "rate", network, nodeIds, what: `${plainBytes(bytesPerSecond)}/s`, weight };
  }
}

/** The kernel counts by peer only in IPsec. Of a plain network, only its members are known. */
function* shares(networks: readonly FoundNetwork[]): Iterable<Candidate> {
  const plain = networks.filter(({ view, members }) => !view.encrypted && members.size > 1);
  for (const network of plain.sort((a, b) => b.members.size - a.members.size)) {
    const nodeIds = [...network.members];
    yield { kind: "shared", network, nodeIds, what: "not measured", weight: 0 };
  }
}
