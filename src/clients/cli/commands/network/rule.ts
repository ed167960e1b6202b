import { messageOf } from "../../../../base/mod.ts";
import { listed } from "../../../../health/mod.ts";
import { formatIdleRules, formatRule, idleDirections, OUTSIDE } from "../../../../protocol/mod.ts";
import type { RuleRequest, RulesView, RuleView } from "../../../../protocol/schema/mod.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import {
  argument,
  command,
  flag,
  group,
  option,
  repeatedOption,
  type Results,
  severalArguments,
} from "../../command.ts";
import { CommandError, RefusedError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, label, reference, runDir, text } from "../../options.ts";
import type { Ports } from "../../ports.ts";
import { note, print } from "../../print.ts";
import { removeEach } from "../../remove.ts";
import { ban, unban } from "./rule_ban.ts";
import { formatRuleFile, parseRuleFile, type RuleFile, RuleFileError } from "./rule_file.ts";
import { requestsOf, ruleEnd, ruleNodes, rulePorts, ruleProtocol } from "./rule_terms.ts";
import { formatChange, formatCountedSince, formatListing, formatRules } from "./rule_text.ts";

/** Maximum number of warnings about single rules that a command prints. */
const MAX_WARNINGS = 10;

const network = {
  ...argument(reference("NETWORK"), "Network name or ID."),
  missing:
    "`NETWORK` is missing. Rules belong to a network; run `agent network ls` to list networks",
};

const terms = {
  from: option(
    "--from",
    ruleEnd,
    "Source: a workload name or alias, host:HOSTNAME, device:NAME, a subnet, or any. For " +
      "external clients, use outside:PREFIX or outside:any.",
  ),
  to: option(
    "--to",
    ruleEnd,
    "Destination: same forms as --from, plus outside:NAME, outside:*.DOMAIN and " +
      "outside:public (the internet, excluding LANs).",
  ),
  ports: repeatedOption(
    "--port",
    rulePorts,
    "Port or range, such as 5432, 8000-8100 or 53/udp (default: all ports).",
  ),
  protocol: option(
    "--protocol",
    ruleProtocol,
    "Protocol: tcp, udp, icmp or any (default: tcp if a port is given, otherwise any).",
  ),
  nodes: repeatedOption(
    "--node",
    ruleNodes,
    "Match the rule's workload names only on the given hosts.",
  ),
  nodeLabels: repeatedOption(
    "--node-label",
    label,
    "Match the rule's workload names only on hosts that have all the given labels, or are " +
      "listed with --node.",
  ),
};

const add = command("add", {
  brief: "Allow connections within, into or out of a network.",
  description:
    "Allows connections and their replies. Rules follow names as workloads start, stop and " +
    "move. Adding the same rule again is not an error.\n\n" +
    "A rule takes effect when the network has --default deny or, for external traffic, " +
    "--egress deny or --ingress deny.",
  examples: [
    "agent rule add shop --from web --to db --port 5432",
    "agent rule add shop --from any --to dns --port 53/udp --port 53/tcp",
    "agent rule add shop --from host:host1 --to db --node-label tier=data",
    "agent rule add shop --from pay --to outside:api.example.com --port 443",
    "agent rule add shop --from outside:203.0.113.0/24 --to admin --port 80",
  ],
  parameters: { ...client, network, ...terms },
  run: async (ports, { runDir, format, network, ...given }) => {
    const rules = requestsFrom(given);
    const change = await (await clusterClient(ports, runDir)).addRules(network, rules);
    print(ports, format, change, () => formatRules(change.items));
    warnOfRules(ports, change.items.flatMap(({ warnings }) => warnings));
    warnIfOpen(ports, network, change);
    return EXIT_CODES.ok;
  },
});

const rm = command("rm", {
  brief: "Remove rules and terminate their connections.",
  description:
    "Select rules by ID, or with the options used to add them. Connections are terminated " +
    "unless another rule allows them.",
  examples: [
    "agent rule rm shop k3j2mzq7a5xd",
    "agent rule rm shop --from web --to db --port 5432",
  ],
  parameters: {
    ...client,
    network,
    ids: {
      ...severalArguments(text("RULE"), "Rule IDs, as shown by `agent rule ls`."),
      times: "any",
    },
    ...terms,
  },
  run: async (ports, { runDir, format, network, ids, ...given }) => {
    const hasTerms = Object.values(given).flat().some((value) => value !== undefined);
    if (hasTerms === ids.length > 0) {
      throw new CommandError(EXIT_CODES.usage, "Specify either rule IDs, or --from and --to");
    }
    const rules = hasTerms ? requestsFrom(given) : [];
    const agent = await clusterClient(ports, runDir);
    const tried = hasTerms ? await agent.addRules(network, rules, { isDryRun: true }) : null;
    const missing = tried?.items.find(({ id }) => tried.added.includes(id));
    if (missing !== undefined) {
      throw new CommandError(
        EXIT_CODES.failed,
        `${network} has no rule that exactly matches: ${formatRule(missing)}. ` +
          `See \`agent rule ls ${network}\``,
      );
    }
    const all = tried?.items.map(({ id }) => id) ?? ids;
    return removeEach(ports, format, all, (id) => agent.deleteRule(network, id));
  },
});

const ls = command("ls", {
  brief: "List a network's rules, their counters, and refused connections.",
  description:
    "Collects counters from the network's hosts. For each kind of connection that no rule " +
    "allows, prints the command that would allow it.",
  examples: ["agent rule ls shop", "agent rule ls shop --json"],
  parameters: { ...client, network },
  run: async (ports, { runDir, format, network }) => {
    const agent = await clusterClient(ports, runDir);
    const [rules, counts] = await Promise.all([agent.rules(network), agent.ruleCounts(network)]);
    const { allowed, ...rest } = counts;
    const items = rules.items.map((rule) => ({ ...rule, connections: allowed[rule.id] ?? 0 }));
    print(
      ports,
      format,
      { ...rules, items, ...rest },
      () =>
        formatListing(rules, counts) +
        (counts.banned ? `\nBanned: ${counts.banned.join(", ")}\n` : ""),
    );
    if (format === "text" && counts.countedSince?.length) {
      note(ports, formatCountedSince(counts.countedSince));
    }
    if (counts.uncountedNodes.length > 0) {
      note(
        ports,
        `Counts from ${listed(counts.uncountedNodes)} are missing. See \`agent doctor\`.`,
      );
    }
    warnOfRules(ports, rules.items.flatMap(({ warnings }) => warnings));
    warnIfOpen(ports, network, rules);
    return EXIT_CODES.ok;
  },
});

const exportRules = command("export", {
  brief: "Export a network's rules.",
  description: "Prints the default action and one line per rule, in a stable order, for use with " +
    "`agent rule apply`.",
  examples: ["agent rule export shop"],
  parameters: { runDir, network },
  run: async (ports, { runDir, network }) => {
    const rules = await (await clusterClient(ports, runDir)).rules(network);
    ports.process.stdout.write(formatRuleFile(rules));
    return EXIT_CODES.ok;
  },
});

const apply = command("apply", {
  brief: "Replace a network's rules with those in a file.",
  description: "Atomically replaces all rules, and the default action if the file sets one, then " +
    "prints the changes. If any line is invalid, nothing changes.",
  examples: ["agent rule apply shop shop.rules --dry-run", "agent rule apply shop shop.rules"],
  parameters: {
    ...client,
    network,
    path: argument(
      text("FILE"),
      "Rules file in the format of `agent rule export`, or - for standard input.",
    ),
    isDryRun: flag("--dry-run", "Only validate the file and show what would change."),
  },
  run: async (ports, { runDir, format, network, path, isDryRun }) => {
    const { lines, ...wanted } = readRuleFile(ports, path);
    const agent = await clusterClient(ports, runDir);
    const before = await agent.rules(network);
    const change = await agent.replaceRules(network, wanted, { isDryRun }).catch((error) => {
      throw withLine(error, path, lines);
    });
    print(ports, format, change, () => formatChange(before, change));
    const placed = ({ warnings }: RuleView, at: number) =>
      warnings.map((warning) => `${placeOf(path, lines[at])}: ${warning}`);
    warnOfRules(ports, change.items.flatMap(placed));
    warnIfOpen(ports, network, change);
    if (isDryRun) note(ports, "This was a dry run: nothing has changed.");
    return EXIT_CODES.ok;
  },
});

/** `agent rule …` */
export const rule = group("rule", {
  brief: "Manage policy rules for internal, egress and ingress traffic.",
  examples: ["agent rule add shop --from web --to db --port 5432", "agent rule ls shop"],
  commands: [add, ls, rm, exportRules, apply, ban, unban],
});

function requestsFrom({ from, to, ...rest }: Results<typeof terms>): RuleRequest[] {
  try {
    if (from !== undefined && to !== undefined) return requestsOf({ from, to, ...rest });
    throw new SyntaxError("A rule needs --from and --to. Use `any` to match everything");
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new CommandError(EXIT_CODES.usage, error.message);
  }
}

function readRuleFile(ports: Ports, path: string): RuleFile {
  let content: string;
  try {
    content = ports.process.readText(path);
  } catch (cause) {
    const message = `Cannot read the rules from ${path}: ${messageOf(cause)}`;
    throw new CommandError(EXIT_CODES.failed, message, { cause });
  }
  try {
    return parseRuleFile(content);
  } catch (error) {
    if (!(error instanceof RuleFileError)) throw error;
    throw new CommandError(EXIT_CODES.failed, `${placeOf(path, error.line)}: ${error.message}`);
  }
}

/** The leader names a rule by its place in the request. */
function withLine(error: unknown, path: string, lines: readonly number[]): unknown {
  if (!(error instanceof RefusedError)) return error;
  const [, at] = /^\/rules\/([0-9]+)/.exec(error.problem.field ?? "") ?? [];
  if (at === undefined) return error;
  const message = `${placeOf(path, lines[Number(at)])}: ${error.problem.detail}`;
  return new CommandError(error.exitCode, message, { cause: error });
}

/** A place in a file, for a message. */
export function placeOf(path: string, line: number | null | undefined): string {
  return (path === "-" ? "standard input" : path) + (line ? `, line ${line}` : "");
}

/** Prints each warning about rules once. */
export function warnOfRules(ports: Ports, warnings: readonly string[]): void {
  const all = [...new Set(warnings)];
  for (const warning of all.slice(0, MAX_WARNINGS)) note(ports, warning);
  const more = all.length - MAX_WARNINGS;
  if (more > 0) note(ports, `Use --json to see ${more} more.`);
}

function warnIfOpen(ports: Ports, network: string, rules: RulesView): void {
  const directions = rules.items.map(({ from, to }) =>
    to.startsWith(OUTSIDE) ? "egress" : from.startsWith(OUTSIDE) ? "ingress" : null
  );
  for (const direction of idleDirections(directions, rules)) {
    const option = `--${direction ?? "default"}`;
    note(
      ports,
      `${formatIdleRules(network, direction)} Run \`agent network update ${network} ${option} ` +
        `count\` to see what would be refused, or use \`${option} deny\` to enforce the rules.`,
    );
  }
}
