/** Shapes of a trace, and of what the leader and the hosts tell each other for it. */
import * as z from "zod";
import type { Trace, TraceReport, TraceRequest, TraceTask } from "../../model/mod.ts";
import { MAX_OPEN_PORT_RANGES } from "../mod.ts";
import { TRACE_CAUSES, TRACE_LIMITS } from "../trace/mod.ts";
import { port, protocol } from "./endpoint.ts";
import { openPorts } from "./host_interface.ts";
import { addressText, id, lineOfText, listOf, wholeNumber } from "./parts.ts";
import { modelShape, named, shape } from "./shape.ts";

/** A name has 253 characters, and that of its network may follow. */
const end = lineOfText(1, 340);

export const traceRequest: z.ZodType<TraceRequest> = named(
  "TraceRequest",
  modelShape("TraceRequest", {
    from: end,
    to: end,
    port: port.optional(),
    protocol: protocol.optional(),
    ipv6: z.boolean().optional(),
    probeOnly: z.boolean().optional(),
  }).refine((request) => request.protocol === undefined || request.port !== undefined, {
    path: ["port"],
    error: "TCP and UDP need a port",
  }),
);

export const trace: z.ZodType<Trace> = named(
  "Trace",
  modelShape("Trace", {
    outcome: z.enum(["reached", "failed", "unknown"]),
    steps: z.array(modelShape("TraceStep", {
      subject: z.string(),
      state: z.enum(["ok", "warn", "bad", "unknown"]),
      text: z.string(),
    })),
    summary: z.string(),
    cause: z.enum(TRACE_CAUSES).nullable(),
    remedy: modelShape("TraceRemedy", { where: z.string(), command: z.string() }).nullable(),
  }),
);

const sixteenBits = z.int().min(0).max(0xffff);
const waitMs = z.int().min(0).max(TRACE_LIMITS.lifeMs);
const tracedEnd = z.object({ endpointId: id, podAddress: addressText.optional() }).nullable();

export const traceTask: z.ZodType<TraceTask> = z.union([
  z.object({
    traceId: id,
    step: z.literal("watch"),
    watch: z.object({
      probe: z.object({
        protocol: z.enum(["tcp", "udp", "icmp"]),
        destination: addressText,
        port: sixteenBits,
        firstPort: sixteenBits.max(0x10000 - TRACE_LIMITS.ports),
        tag: sixteenBits,
      }),
      networkId: id,
      source: tracedEnd,
      target: tracedEnd,
      peerId: id.nullable(),
      detail: z.object({ name: end.nullable(), sendsNoQuery: z.boolean().optional() }).optional(),
    }),
  }),
  z.object({
    traceId: id,
    step: z.literal("send"),
    sizes: z.array(sixteenBits).max(TRACE_LIMITS.ports),
    waitMs,
  }),
  z.object({ traceId: id, step: z.enum(["connect", "count", "repeat"]), waitMs }),
  z.object({ traceId: id, step: z.enum(["look", "queue", "end"]) }),
]);

const words = lineOfText(0, TRACE_LIMITS.characters);
const interfaceName = lineOfText(0, 16);
/** Of a table or a chain. */
const nftName = lineOfText(0, 256);
const mac = lineOfText(17, 17);

const rule = modelShape("DroppingRule", {
  family: lineOfText(1, 8),
  table: nftName,
  chain: nftName,
  position: wholeNumber.nullable(),
  program: z.enum(["ufw", "firewalld"]).nullable(),
}).nullable();

const sighting = modelShape("TraceSighting", {
  packet: z.enum(["probe", "answer", "closed", "error", "sealed"]),
  isWrapped: z.boolean(),
  hook: z.enum(["prerouting", "input", "forward", "output", "postrouting"]),
  protocol: z.int().min(0).max(255),
  port: sixteenBits.nullable(),
  interfaceName: interfaceName.nullable(),
  hasPassed: z.boolean(),
  droppedBy: rule,
  silentNeighbour: addressText.nullable(),
  round: z.enum(["count", "repeat", "syn", "fin"]).exactOptional(),
  packets: wholeNumber.exactOptional(),
  translation: modelShape("Translation", {
    address: addressText,
    port: sixteenBits.nullable(),
    rule,
  }).exactOptional(),
  nextHop: modelShape("TracedHop", { address: addressText, mac, isPermanent: z.boolean() })
    .exactOptional(),
});

const addresses = listOf(addressText, 0, TRACE_LIMITS.addresses);
const BY = "Where the lookup ended.";

const detail = modelShape("SightDetail", {
  lookup: z.union([
    shape({
      by: [z.literal("hosts"), BY],
      addresses: [addresses, "The addresses in `/etc/hosts`."],
    }),
    shape({
      by: [z.literal("dns"), BY],
      server: [addressText, "The last name server queried."],
      addresses: [addresses, "The addresses that the name server returned."],
      silentServers: [addresses, "The name servers that did not answer."],
    }),
    shape({ by: [z.enum(["host", "nsswitch", "permission"]), BY] }),
    shape({ by: [z.literal("nothing"), BY], problem: [words, "Why the name was not resolved."] }),
  ]).nullable(),
  connection: modelShape("TracedConnection", {
    stage: z.enum(["unsent", "sent", "established", "acknowledged", "served"]),
    error: lineOfText(1, 32).nullable(),
  }).nullable(),
  passed: listOf(z.int().min(0).max(TRACE_LIMITS.ports), 0, 2),
  lacksRouteBack: z.boolean(),
  queued: wholeNumber.nullable(),
  underlay: modelShape("UnderlayLink", { interfaceName, address: addressText, mac: mac.nullable() })
    .nullable(),
  client: modelShape("ClientSigns", {
    proxyVariable: z.string().regex(/^(https?|all)_proxy$/i).nullable(),
    unanswered: addresses,
    isTurnedAway: z.boolean(),
  }).optional(),
});

const placeSight = modelShape("PlaceSight", {
  place: z.enum(["source", "target", "host", "network", "gateway", "far"]),
  blindness: words.nullable(),
  sightings: listOf(sighting, 0, TRACE_LIMITS.sightings * TRACE_LIMITS.rounds),
  counted: listOf(
    modelShape("KernelCount", { name: lineOfText(1, 64), packets: wholeNumber, meaning: words }),
    0,
    TRACE_LIMITS.counts,
  ),
  filters: listOf(
    modelShape("TracedFilter", {
      interfaceName,
      at: z.enum(["xdp", "ingress", "egress", "root", "qdisc"]),
      kind: lineOfText(0, 16),
    }),
    0,
    TRACE_LIMITS.filters,
  ).exactOptional(),
  guest: z.enum(["gvisor", "redirected", "routed"]).exactOptional(),
});

export const traceReport: z.ZodType<TraceReport> = modelShape("TraceReport", {
  v: z.literal(1),
  orderId: id,
  sight: modelShape("TraceSight", {
    problem: words.nullable(),
    places: listOf(placeSight, 0, 6),
    route: modelShape("SourceRoute", {
      interfaceName,
      isOfEndpoint: z.boolean(),
      address: addressText,
      mtuBytes: sixteenBits,
    }).nullable(),
    passedBytes: wholeNumber,
    listeners: listOf(addressText, 0, TRACE_LIMITS.listeners).nullable(),
    openPorts: listOf(openPorts, 0, MAX_OPEN_PORT_RANGES),
    path: modelShape("PeerPath", {
      way: z.enum(["direct", "relayed", "none"]),
      relayId: id.nullable(),
      roundTripMs: z.number().min(0).nullable(),
    }).nullable(),
    detail: detail.exactOptional(),
    lacksMasquerade: z.boolean().exactOptional(),
  }),
});
