import * as z from "zod";
import { IpAddress } from "../../base/mod.ts";
import type { CountReport } from "../../model/mod.ts";
import { isOutsideName, isRuleName, MAX_RULES, RULE_ID } from "../mod.ts";
import {
  id,
  labels,
  lineOfText,
  listOf,
  recordOf,
  reference,
  timestamp,
  wholeNumber,
} from "./parts.ts";
import { modelShape, named, shape } from "./shape.ts";
import { takingBack } from "./write_back.ts";

const ruleId = z.string().regex(RULE_ID, {
  error: "A rule ID must be 12 characters from a-z and 2-7",
});
const end = lineOfText(1, 262);
const protocol = z.enum(["tcp", "udp", "icmp", "any"]);
const defaultAction = z.enum(["allow", "count", "deny"]);
const direction = z.enum(["egress", "ingress"]);
const PORT_RANGE = { error: "A port must be a whole number from 1 to 65535" };
const rulePort = z.int(PORT_RANGE).min(1, PORT_RANGE).max(65535, PORT_RANGE);
const portRange = modelShape("PortRange", { first: rulePort, last: rulePort });
const portText = z.string().regex(/^[0-9]{1,5}(-[0-9]{1,5})?$/, {
  error: 'Expected a port or range, such as 5432 or 8000-8100. Use "protocol" to choose TCP or UDP',
});
const TOO_MANY_PORTS =
  `A rule can have at most ${MAX_RULES.portRanges} ports or port ranges. Split it into two rules`;
const ports = listOf(portRange, 0, MAX_RULES.portRanges, TOO_MANY_PORTS);

const FROM =
  "The source of the connection: a workload's name or alias, `host:HOSTNAME`, a subnet, " +
  "an address, or `any`. " +
  "For external clients, use `outside:` followed by an address, a prefix or `any`.";
const TO = "The destination, in the same format as `from`. " +
  "`outside:` also accepts a DNS name, or `*.` followed by a domain.";
const DEFAULT_ACTION = "Action for connections that no rule allows.";

/** @param absent what it means if one of them is */
function borderFields(absent: string) {
  return {
    egress: [
      defaultAction.optional(),
      `Action for outbound connections that no rule allows (default: ${absent}).`,
    ],
    ingress: [
      defaultAction.optional(),
      `Action for connections to published ports that no rule allows (default: ${absent}).`,
    ],
  } as const;
}

/** What a person says of a rule. */
export const ruleFields = {
  from: [end, FROM],
  to: [end, TO],
  protocol: [
    protocol.optional(),
    "Protocol to match (default: `tcp` if ports are given, otherwise `any`).",
  ],
  ports: [
    listOf(z.union([rulePort, portText, portRange]), 0, MAX_RULES.portRanges, TOO_MANY_PORTS)
      .optional(),
    'Destination ports, such as `5432`, `"8000-8100"` or `{"first": 8000, "last": ' +
    "8100}`. If omitted or empty, all ports match.",
  ],
  nodes: [
    listOf(
      reference,
      0,
      MAX_RULES.hosts,
      `A rule can list at most ${MAX_RULES.hosts} hosts. Use a label instead`,
    ).optional(),
    "IDs or hostnames of trusted hosts. Workload names match only on these hosts and those " +
    "selected by `nodeLabels`. " +
    "If both are omitted or both are empty, names match on all hosts.",
  ],
  nodeLabels: [labels.optional(), "Trust hosts on which a manager has set all of these labels."],
} as const;

const ruleRequest = named("RuleRequest", shape(ruleFields));
export type RuleRequest = z.output<typeof ruleRequest>;

const ruleView = named(
  "Rule",
  modelShape("SpelledRule", {
    id: [ruleId, "Rule ID, derived from the rule's content."],
    from: end,
    to: end,
    protocol,
    ports,
    nodes: z.array(z.string()),
    nodeLabels: labels,
    warnings: [
      z.array(z.string()),
      "Human-readable reasons why the rule currently allows nothing.",
    ],
  }),
);
export type RuleView = z.output<typeof ruleView>;

const ruleRequests = listOf(
  takingBack(ruleRequest, ruleView, null),
  0,
  MAX_RULES.network,
  `A network can have at most ${MAX_RULES.network} rules`,
);

export const ruleAddition = shape({ rules: [ruleRequests, "The rules are added atomically."] });

export const ruleReplacement = shape({
  rules: [
    ruleRequests.optional(),
    "The network's complete new rule set. Required unless `items` is given.",
  ],
  items: [
    ruleRequests.optional(),
    "Alias for `rules`, matching the field name in `GET` responses.",
  ],
  defaultAction: [defaultAction.optional(), `${DEFAULT_ACTION} Unchanged if omitted.`],
  ...borderFields("unchanged"),
});
export type RuleReplacement = Omit<z.output<typeof ruleReplacement>, "rules" | "items"> & {
  readonly rules: readonly RuleRequest[];
};

export const ruleChangeQuery = shape({
  dryRun: [z.enum(["true", "false"]).optional(), "If true, only reports what would change."],
});

export const ruleQuery = shape({ id: [ruleId, "The rule's id."] });

export const rulesView = shape({
  defaultAction: [defaultAction, DEFAULT_ACTION],
  ...borderFields("`allow`"),
  items: [z.array(ruleView), "All rules, ordered by ID."],
});
export type RulesView = z.output<typeof rulesView>;

export const ruleChangeView = named(
  "RuleChange",
  shape({
    defaultAction: [defaultAction, DEFAULT_ACTION],
    ...borderFields("`allow`"),
    items: [z.array(ruleView), "The requested rules, in request order."],
    added: [z.array(ruleId), "The rules that were added."],
    removed: [z.array(ruleId), "The rules that were removed."],
  }),
);
export type RuleChangeView = z.output<typeof ruleChangeView>;

const refusedView = named(
  "RefusedConnections",
  shape({
    from: [
      z.string(),
      "Name or service alias of the workload that has, or last had, the source address. " +
      "Falls back to `host:HOSTNAME` or the address itself.",
    ],
    to: [z.string(), TO],
    protocol: [
      z.string(),
      "`tcp`, `udp`, `icmp` or a protocol number. " +
      "`dns` means that a DNS query for the name was or would be refused.",
    ],
    port: [wholeNumber.nullable(), "The destination port; null if the protocol has no ports."],
    lastPort: [
      wholeNumber.optional(),
      "The end of a range that starts at `port`, if the packets went to several ports, as " +
      "replies to a client do.",
    ],
    count: [wholeNumber, "Number of initial packets, including retransmissions."],
    command: [
      z.string().nullable(),
      "Command that adds a rule to allow these connections. If null, see `advice`.",
    ],
    advice: [
      z.string().nullable(),
      "A human-readable reason why no command is offered; null if there is one.",
    ],
    direction: [
      direction.optional(),
      "Whether the connections were egress or ingress. Omitted for connections within the network.",
    ],
    isOld: [
      z.literal(true).optional(),
      "Present if this leader has seen no change in the count for at least 15 minutes.",
    ],
  }),
);
export type RefusedView = z.output<typeof refusedView>;

export const ruleCountsView = shape({
  networkId: [id, "The network."],
  allowed: [
    z.record(z.string(), wholeNumber),
    "Number of connections that each rule allowed, keyed by rule ID.",
  ],
  refused: [
    z.array(refusedView),
    "The 100 most frequent kinds of connection that no rule allows. " +
    "If the default action is `count`, they were not blocked.",
  ],
  refusedCount: [wholeNumber, "Total for all kinds of connection, including unlisted ones."],
  uncountedNodes: [
    z.array(z.string()),
    "Names of the network's hosts that did not report counters.",
  ],
  banned: [
    z.array(z.string()).readonly().optional(),
    "The prefixes of banned clients, whose attempts are not counted. Omitted if empty.",
  ],
  countedSince: [
    z.array(shape({
      node: [z.string(), "Node hostname."],
      since: [timestamp.nullable(), "Null if the host's agent is older than 0.6.0."],
    })).optional(),
    "When each host started counting, latest first. A reboot resets a host's counters.",
  ],
});
export type RuleCountsView = z.output<typeof ruleCountsView>;

const address = z.string().max(45).refine((text) => {
  try {
    return IpAddress.parse(text) !== undefined;
  } catch {
    return false;
  }
}, { error: "This is not an IP address" });

export const countReport: z.ZodType<CountReport> = modelShape("CountReport", {
  v: z.literal(1),
  orderId: id,
  counts: modelShape("RuleCounts", {
    allowed: recordOf(ruleId, wholeNumber, {
      max: MAX_RULES.network,
      error: "There are too many rules",
    }),
    refused: listOf(
      modelShape("RefusedConnections", {
        source: address,
        destination: address,
        protocol: z.int().min(0).max(255),
        port: z.int().min(0).max(65535).nullable(),
        count: wholeNumber,
        isOnLan: z.boolean().exactOptional(),
        direction: direction.exactOptional(),
        name: z.string().refine(isOutsideName, { error: "Invalid DNS name" }).exactOptional(),
        workload: z.string().max(400).refine(isRuleName, { error: "Invalid workload name" })
          .exactOptional(),
      }),
      0,
      MAX_RULES.refusedKinds,
    ),
    refusedCount: wholeNumber,
    countedForMs: wholeNumber.exactOptional(),
  }).nullable(),
});
