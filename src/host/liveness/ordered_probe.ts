import {
  type Clock,
  formatMac,
  type Id,
  itemOf,
  type MacText,
  parseMac,
  pause,
} from "../../base/mod.ts";
import type { EchoFrame, EchoPort, EchoSide } from "../../kernel/mod.ts";
import type { LivenessOrder, LivenessResult, Projection } from "../../model/mod.ts";
import { BY_NODE, reachIn, usesEchoes } from "../../protocol/mod.ts";

/** Maximum number of requests to each host. */
const REQUESTS = 10;
/** How long to wait after each request. A reply to an earlier one counts too, so the round trip may be much longer. */
const INTERVAL_MS = 500;
const MAC_BYTES = 6;

/** What {@linkcode probeAsOrdered} needs. */
export interface OrderedProbePorts {
  readonly clock: Clock;
  readonly open: (
    networkName: string,
    onFrame: (frame: EchoFrame) => void,
  ) => Pick<EchoPort, "keep" | "send" | "close">;
}

interface Target {
  readonly nodeId: Id;
  readonly side: EchoSide;
  readonly macs: readonly MacText[];
}

/** Sends echo requests to some hosts of a network, until all have replied or five seconds have passed. */
export async function probeAsOrdered(
  { clock, open }: OrderedProbePorts,
  { networkId, endpointId, nodeIds }: LivenessOrder,
  projection: Projection | null,
): Promise<LivenessResult> {
  const network = projection?.networks.find(({ id }) => id === networkId);
  const source = network && itemOf(network.endpoints, endpointId);
  if (!projection || !network || !source || !usesEchoes(network)) {
    return { answered: [], unanswered: [] };
  }
  const reachOf = reachIn(projection);
  const targets = nodeIds.flatMap((nodeId): Target[] => {
    const endpoints = BY_NODE.of(network.endpoints, nodeId).slice(0, REQUESTS);
    const side = endpoints[0] && reachOf(endpoints[0])?.side;
    return side ? [{ nodeId, side, macs: endpoints.map(({ mac }) => mac) }] : [];
  });
  const hostOfMac = new Map(
    targets.flatMap(({ nodeId, macs }) => macs.map((mac) => [mac, nodeId])),
  );
  const [answered, unsent] = [new Set<Id>(), new Set<Id>()];
  const port = open(network.name, ({ kind, body }) => {
    if (kind !== "reply" || body.length < MAC_BYTES) return;
    const nodeId = hostOfMac.get(formatMac(body.subarray(0, MAC_BYTES)));
    if (nodeId !== undefined) answered.add(nodeId);
  });
  try {
    for (let turn = 0; turn < REQUESTS && answered.size < targets.length; turn++) {
      port.keep(new Set(targets.map(({ side }) => side)), network.switchover?.step);
      for (const { nodeId, side, macs } of targets) {
        const to = macs[turn % macs.length];
        if (to === undefined || answered.has(nodeId)) continue;
        const request = { kind: "request", to, from: source.mac, body: parseMac(to) } as const;
        if (!port.send(side, request)) unsent.add(nodeId);
      }
      await pause(clock, INTERVAL_MS);
    }
  } finally {
    port.close();
  }
  // A request that could not leave this host says nothing about the other one.
  const unanswered = targets.map(({ nodeId }) => nodeId)
    .filter((id) => !answered.has(id) && !unsent.has(id));
  return { answered: [...answered], unanswered };
}
