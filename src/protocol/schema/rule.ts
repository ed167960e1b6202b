import * as z from "zod";
import { MAX_RULES, RULE_ID } from "../mod.ts";
import { labels, lineOfText, listOf, reference } from "./parts.ts";
import { modelShape, named, shape } from "./shape.ts";

const ruleId = z.string().regex(RULE_ID, {
  error: "The id of a rule is 12 characters of a-z and 2-7",
});
const end = lineOfText(1, 260);
const protocol = z.enum(["tcp", "udp", "icmp", "any"]);
const defaultAction = z.enum(["allow", "count", "deny"]);
const PORT_RANGE = { error: "A port is a whole number from 1 to 65535" };
const port = z.int(PORT_RANGE).min(1, PORT_RANGE).max(65535, PORT_RANGE);
const ports = listOf(
  modelShape("PortRange", { first: port, last: port }),
  0,
  MAX_RULES.portRanges,
  `A rule has at most ${MAX_RULES.portRanges} ports or ranges of ports: make two rules`,
);

const FROM =
  "Who begins the connection: a workload's name or alias, `host:HOSTNAME`, a subnet, an address, or `any`.";
const TO = "To whom, in the same way.";
const DEFAULT_ACTION = "What happens to a connection that no rule allows.";

const ruleRequest = named(
  "RuleRequest",
  shape({
    from: [end, FROM],
    to: [end, TO],
    protocol: [protocol.optional(), "By default `tcp` with ports, and `any` without."],
    ports: [ports.optional(), "Of the destination. By default all."],
    nodes: [
      listOf(
        reference,
        1,
        MAX_RULES.hosts,
        `A rule lists at most ${MAX_RULES.hosts} hosts: give them a label`,
      ).optional(),
      "Ids or hostnames. The rule's names count only on these hosts, and on those of `nodeLabels`. Without both: on all.",
    ],
    nodeLabels: [labels.optional(), "A host is trusted if a manager has given it all of these."],
  }),
);
export type RuleRequest = z.output<typeof ruleRequest>;

const ruleRequests = listOf(
  ruleRequest,
  0,
  MAX_RULES.network,
  `A network has at most ${MAX_RULES.network} rules`,
);

export const ruleAddition = shape({ rules: [ruleRequests, "All are added, or none."] });

export const ruleReplacement = shape({
  rules: [ruleRequests, "All rules that the network has afterwards."],
  defaultAction: [defaultAction.optional(), `${DEFAULT_ACTION} Absent: it does not change.`],
});
export type RuleReplacement = z.output<typeof ruleReplacement>;

export const ruleChangeQuery = shape({
  dryRun: [z.enum(["true", "false"]).optional(), "True: only says what would change."],
});

export const ruleQuery = shape({ id: [ruleId, "That of the rule."] });

const ruleView = named(
  "Rule",
  modelShape("SpelledRule", {
    id: [ruleId, "Follows from what the rule says."],
    from: end,
    to: end,
    protocol,
    ports,
    nodes: z.array(z.string()),
    nodeLabels: labels,
    warnings: [z.array(z.string()), "Why it allows nothing at present, in sentences for people."],
  }),
);
export type RuleView = z.output<typeof ruleView>;

export const rulesView = shape({
  defaultAction: [defaultAction, DEFAULT_ACTION],
  items: [z.array(ruleView), "All rules, ordered by id."],
});
export type RulesView = z.output<typeof rulesView>;

export const ruleChangeView = named(
  "RuleChange",
  shape({
    defaultAction: [defaultAction, DEFAULT_ACTION],
    items: [z.array(ruleView), "The rules of the request, in its order."],
    added: [z.array(ruleId), "Those that the network did not have."],
    removed: [z.array(ruleId), "The rules that it has no longer."],
  }),
);
export type RuleChangeView = z.output<typeof ruleChangeView>;
