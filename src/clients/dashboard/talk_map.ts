import { type Id, plainBytes } from "../../base/mod.ts";
import { listed } from "../../health/mod.ts";
import type { TrafficView } from "../../protocol/schema/mod.ts";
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

/** Who talks to whom: failed checks first, then the highest rates. */
export function talkMap(
  { networks, nodes, hostnameOf }: SearchResult,
  traffic: TrafficView,
  rows: ReadonlyMap<Id, HostRow>,
): TalkMap {
  const foundOn = new Map(
    networks.map((one) => [one, new Set(one.endpoints.map(({ nodeId }) => nodeId))]),
  );
  const all = [...faults(networks), ...rates(networks, traffic)]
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

/** The kernel counts by pair only in IPsec. So a plain network has a pair's rate only if it has two hosts. */
function* rates(
  networks: readonly FoundNetwork[],
  { items, plainNetworks = [] }: TrafficView,
): Iterable<Candidate> {
  const byId = new Map(networks.map((network) => [network.view.id, network]));
  const all = [...items, ...plainNetworks].sort((a, b) => b.bytesPerSecond - a.bytesPerSecond);
  for (const { networkId, nodeIds, bytesPerSecond } of all) {
    const network = byId.get(networkId);
    if (network === undefined) continue;
    const what = `${plainBytes(bytesPerSecond)}/s`;
    const weight = bytesPerSecond / (all[0]?.bytesPerSecond || Infinity);
    const kind = network.view.encrypted || network.members.size === 2 ? "rate" : "shared";
    yield { kind, network, nodeIds, what, weight };
  }
}
