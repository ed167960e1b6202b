/** Explains what has used up a network's `maxConnections`. Pure. */
import type { FlowPhase, FlowState } from "../../lib/netlink/mod.ts";
import type { FaultCode, KnownFault } from "../../model/mod.ts";
import { boundSources, type EgressSource } from "./sources.ts";
import type { NetworkLimit } from "./table.ts";

/** Minimum part of a limit that one kind of flow must have, to be named as the cause. Flows end between a refusal and the reading. */
const MIN_SHARE = 0.5;

const CODES = {
  open: "connection-limit-held",
  opening: "connection-limit-unanswered",
  closing: "connection-limit-half-closed",
  stateless: "connection-limit-datagrams",
} as const satisfies Partial<Record<FlowPhase, FaultCode>>;

/** Names the most common kind of flow, its largest user, and that user's main destination. Null: no kind explains the limit. */
export function explainLimit(
  limit: NetworkLimit,
  sources: readonly EgressSource[],
  flows: readonly FlowState[],
): KnownFault | null {
  const { network, value } = limit;
  const titles = new Map(
    boundSources([limit], sources)
      .flatMap(({ title, addresses }) => addresses.map((address) => [`${address}`, title])),
  );
  const titleOf = ({ source }: FlowState): string | undefined => titles.get(`${source}`);
  const own = flows.filter((flow) => titleOf(flow) !== undefined);
  const ofKind = largestGroup(own, ({ phase }) => phase);
  const ofUser = largestGroup(ofKind, titleOf);
  const [example] = largestGroup(ofUser, destinationOf);
  if (example === undefined || example.phase === "closed") return null;
  return ofKind.length < MIN_SHARE * value ? null : {
    code: CODES[example.phase],
    subject: network.name,
    arguments: {
      workload: titleOf(example) ?? `${example.source}`,
      count: `${ofUser.length}`,
      destination: destinationOf(example),
    },
  };
}

function destinationOf({ destination, destinationPort }: FlowState): string {
  return `${destination} port ${destinationPort}`;
}

function largestGroup(
  flows: readonly FlowState[],
  keyOf: (flow: FlowState) => unknown,
): readonly FlowState[] {
  return Map.groupBy(flows, keyOf).values()
    .reduce((largest, group) => group.length > largest.length ? group : largest, []);
}
