/**
 * `agent apply`:
 *
 * 1. The file is read, and its networks are compared with each other.
 * 2. The leader tries each network. The networks to prune must have no endpoints.
 * 3. Only then each network is written, unless it has changed since its trial. Those to prune go last.
 * 4. The sites of the file are made or converted.
 */
import { messageOf } from "../../../../base/mod.ts";
import type { FieldChange } from "../../../../model/mod.ts";
import type { NetworkSpec } from "../../../../protocol/schema/mod.ts";
import type { ParsedSpecFile } from "../../../spec/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { isUnknownToAgent } from "../../api/version_mismatch.ts";
import { argument, command, flag, option } from "../../command.ts";
import { CommandError, RefusedError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, text } from "../../options.ts";
import type { Ports } from "../../ports.ts";
import { note, print } from "../../print.ts";
import { noteSwitchovers, warnOfSwitchover } from "../network/network_encrypt.ts";
import { placeOf, warnOfRules } from "../network/rule.ts";
import { deadlockWarning, newMemberWarnings } from "../service/member_warnings.ts";
import { type ComposeInput, readComposeFile } from "./compose.ts";
import { formatDifference, formatSummary, type NetworkDifference } from "./difference_text.ts";
import { compareSites, formatSiteDifference, putSite } from "./site_steps.ts";
import { SpecWriter } from "./spec_writer.ts";
import { respell } from "./spellings.ts";

/** Maximum size of a file. */
const MAX_FILE_BYTES = 4_000_000;
/** After how many networks a line of progress is printed. */
const PROGRESS_STEP = 100;

/** What is to happen to one network. */
interface Step {
  readonly difference: NetworkDifference;
  /** The warnings that say who else uses the network. */
  readonly sharing: readonly string[];
  /** Resolves with what to say at once, such as which hosts it has moved. */
  run(): Promise<readonly string[] | void>;
}

/** A file, and where it is applied. */
interface Job {
  readonly ports: Ports;
  readonly agent: AgentClient;
  readonly path: string;
  readonly file: ParsedSpecFile | ComposeInput;
  readonly force: boolean;
  /** Warnings about Compose networks that another project may have, by their names. */
  readonly namesakes: ReadonlyMap<string, string>;
}

/** `agent apply` */
export const apply = command("apply", {
  brief: "Create or update networks and sites from a file.",
  description:
    "Validates the whole file, then updates each network atomically, including its rules, " +
    "routes, services and DNS records. Omitted fields keep their current values. Applying the " +
    "same file again changes nothing.\n\n" +
    "Given a Compose file, creates its networks and prints the edits that the file needs.",
  examples: [
    "agent apply networks.yaml --dry-run",
    "agent apply networks.yaml --prune",
    "agent apply compose.yaml --project mail",
    "agent apply stack.yml --services --write-override",
  ],
  parameters: {
    ...client,
    path: argument(
      text("FILE"),
      "YAML or JSON file in the format of `agent export`, a Compose file, or - for standard input.",
    ),
    dryRun: flag("--dry-run", "Only validate the file and show what would change."),
    check: flag("--check", "Like --dry-run, but exit with status 5 if anything would change."),
    prune: flag(
      "--prune",
      "Remove networks that are no longer in the file. " +
        "Only affects networks created from a file with the same `set` field.",
    ),
    force: flag(
      "--force",
      "Continue even if hosts lose access to addresses that they use in a new subnet or route, " +
        "or if an exclusive set takes over another set's network.",
    ),
    hasServices: flag(
      "--services",
      "With a Compose file, give replicas a virtual IP and publish ports on all hosts, as " +
        "Swarm does.",
    ),
    writesOverride: flag(
      "--write-override",
      "With a Compose file, write the required edits to an override file next to it.",
    ),
    project: option(
      "--project",
      text("NAME"),
      "Compose project or stack name (default: the name that Compose would use).",
    ),
  },
  run: async (
    ports,
    { runDir, format, path, dryRun, check, prune, force, project, hasServices, writesOverride },
  ) => {
    const file = await readFile(ports, path, project);
    const isCompose = "compose" in file;
    const ofCompose = project !== undefined
      ? "--project"
      : hasServices
      ? "--services"
      : writesOverride && "--write-override";
    if (isCompose ? prune : ofCompose) {
      throw new CommandError(
        EXIT_CODES.usage,
        isCompose
          ? "--prune cannot be used with a Compose file. Use `agent network rm`"
          : `${ofCompose} requires a Compose file`,
      );
    }
    const agent = await clusterClient(ports, runDir);
    const compose = isCompose
      ? new (await import("./compose_job.ts")).ComposeJob(agent, file, {
        hasServices,
        writesOverride,
      })
      : null;
    const isDryRun = dryRun || check;
    const job: Job = {
      ports,
      agent,
      path,
      file: { ...file, networks: await compose?.specs() ?? file.networks },
      force,
      namesakes: compose?.namesakes ?? new Map(),
    };
    const sites = await compareSites(job.agent, file.sites ?? []);
    const deletions = prune ? await planDeletions(job) : [];
    const steps = [...await planPuts(job, { isDryRun }), ...deletions];
    const due = steps.filter(({ difference }) => difference.action !== "unchanged");
    const printed = new Set(steps.flatMap((step) => step.sharing));
    for (const warning of printed) note(ports, `Warning: ${warning}`);
    for (const { difference: { name, changes } } of due) {
      if (
        !changes.some(({ field, from, to }) =>
          field === "encrypted" && from === "false" && to === "true"
        )
      ) continue;
      await warnOfSwitchover(ports, agent, await agent.network(name));
      note(
        ports,
        "Encryption takes a few seconds to complete. " +
          `To wait for it, run: agent network update ${name} --encrypted --wait`,
      );
    }
    for (const [done, { difference, run }] of due.entries()) {
      if (!isDryRun) {
        const notes = await run().catch((error) => {
          note(
            ports,
            `Stopped at ${difference.name}, after ${done} of ${due.length} networks. ` +
              "No network is partially updated. Repeat the command to continue.",
          );
          throw error;
        });
        for (const line of notes ?? []) {
          note(ports, line);
          printed.add(line);
        }
        noteProgress(ports, "Applied", done + 1, due.length);
      }
      if (format === "text") ports.process.stdout.write(formatDifference(difference));
    }
    // A spoke is only on networks that admit it, so those come first.
    const dueSites = sites.filter(({ action }) => action !== "unchanged");
    for (const site of dueSites) {
      if (!isDryRun) {
        await putSite(job.agent, site).catch((error) => {
          note(ports, `Stopped at the site ${site.name}. All networks were applied.`);
          throw error;
        });
      }
      if (format === "text") ports.process.stdout.write(formatSiteDifference(site));
    }
    const changes = due.length + dueSites.length;
    const items = steps.map(({ difference }) => difference);
    const advice = await compose?.advise(ports, { isDryRun });
    print(
      ports,
      format,
      {
        changed: changes > 0,
        dryRun: isDryRun,
        items,
        ...(sites.length > 0 && { sites }),
        ...advice,
      },
      () => formatSummary(items, { isDryRun }) + (compose && advice ? compose.format(advice) : ""),
    );
    for (const { name, kept } of items.filter(({ kept }) => kept.length > 0 && compose === null)) {
      note(ports, `${name} keeps these settings, which the file omits: ${kept.join(", ")}.`);
    }
    warnOfRules(
      ports,
      items.flatMap(({ warnings }) => warnings).filter((one) => !printed.has(one)),
    );
    const encrypted = check ? job.file.networks.filter((one) => one.encrypted) : [];
    const pending = await noteSwitchovers(ports, agent, new Set(encrypted.map(({ name }) => name)));
    return check && changes + pending + (advice?.edits.length ?? 0) > 0
      ? EXIT_CODES.notAsWanted
      : EXIT_CODES.ok;
  },
});

async function readFile(
  ports: Ports,
  path: string,
  project: string | undefined,
): Promise<ParsedSpecFile | ComposeInput> {
  let content: string;
  try {
    content = ports.process.readText(path, MAX_FILE_BYTES);
  } catch (cause) {
    throw new CommandError(
      EXIT_CODES.failed,
      `Cannot read ${placeOf(path, null)}: ${messageOf(cause)}`,
      { cause },
    );
  }
  const { isComposeFile, parseSpecFile, SpecFileError } = await import("../../../spec/mod.ts");
  try {
    if (isComposeFile(content)) return await readComposeFile(ports, { path, content, project });
    return parseSpecFile(content, respell);
  } catch (error) {
    if (!(error instanceof SpecFileError)) throw error;
    throw new CommandError(EXIT_CODES.failed, `${placeOf(path, error.line)}: ${error.message}`);
  }
}

async function planPuts(
  { ports, agent, path, file, force, namesakes }: Job,
  { isDryRun }: { readonly isDryRun: boolean },
): Promise<Step[]> {
  const { set, exclusive, networks } = file;
  const options = {
    set,
    force,
    exclusive: exclusive === undefined ? undefined : `${exclusive}` as const,
  };
  // A network that takes any subnet must not take that of a later one.
  const rank = ({ subnet }: NetworkSpec) => subnet === undefined ? 1 : 0;
  const writer = new SpecWriter(agent);
  const steps: Step[] = [];
  for (
    const [at, spec] of [...networks.entries()].sort(([, one], [, other]) =>
      rank(one) - rank(other)
    )
  ) {
    const withLine = (error: unknown): never => {
      if (
        !(error instanceof RefusedError) || error.exitCode !== EXIT_CODES.failed ||
        isUnknownToAgent(error)
      ) throw error;
      const { field = "", detail } = error.problem;
      throw new CommandError(
        error.exitCode,
        `${placeOf(path, file.lineOf(`/networks/${at}${field}`))}: ${detail}`,
        { cause: error },
      );
    };
    const { action, changes, kept, warnings = [], tag = 0 } = await writer.put(spec, {
      ...options,
      dryRun: true,
    }).catch(withLine);
    const namesake = namesakes.get(spec.name);
    const all = [
      ...namesake ? [{ field: "/name", message: namesake }] : [],
      ...warnings,
      ...memberWarnings(file, spec, changes).map((message) => ({ field: "/services", message })),
    ];
    const placed = ({ field, message }: (typeof all)[number]): string =>
      `${placeOf(path, file.lineOf(`/networks/${at}${field}`))}: ${message}`;
    // Those about encryption come from the creation itself. For an existing network, `warnOfSwitchover` prints them.
    const isAboutEncryption = ({ field }: (typeof all)[number]): boolean => field === "/encrypted";
    const isNew = action === "created";
    const shown = all.filter((one) => !isAboutEncryption(one) || (isNew && isDryRun)).map(placed);
    steps.push({
      sharing: all.filter(({ field }) => field === "/name").map(placed),
      difference: {
        name: spec.name,
        action,
        changes,
        kept,
        warnings: shown,
      },
      run: async () => {
        const done = await writer.put(spec, options, { ifRevision: tag }).catch(withLine);
        // An automatic subnet can differ from that of the dry run.
        const late = done.warnings?.filter(({ field }) => field === "/subnet").map(placed) ?? [];
        shown.push(...late.filter((warning) => !shown.includes(warning)));
        const notes = isNew ? done.warnings?.filter(isAboutEncryption).map(placed) ?? [] : [];
        shown.push(...notes);
        return notes;
      },
    });
    noteProgress(ports, "Checked", steps.length, networks.length);
  }
  return steps;
}

/** A Compose file shows which services form a cluster. Otherwise only their names hint at that. */
function memberWarnings(
  file: Job["file"],
  { name: network, services = [] }: NetworkSpec,
  changes: readonly FieldChange[],
): readonly string[] {
  const names = services.map(({ name }) => name);
  if ("compose" in file) {
    const members = file.compose.checkedMembers.filter((name) => names.includes(name));
    return members.length > 1 ? [deadlockWarning(network, members)] : [];
  }
  const added = new Set(changes.flatMap(({ field, from }) => from === null ? field : []));
  return newMemberWarnings(network, names, (name) => added.has(`services.${name}`));
}

async function planDeletions({ agent, path, file: { set, networks } }: Job): Promise<Step[]> {
  const refusal = (message: string) =>
    new CommandError(EXIT_CODES.failed, `${placeOf(path, null)}: ${message}`);
  if (set === undefined) {
    throw refusal(
      "--prune deletes only networks that belong to a named set. Add a line such as `set: shops`",
    );
  }
  if (networks.length === 0) {
    throw refusal(
      "The file defines no networks, so --prune would delete the whole set. " +
        "Use `agent network rm` for that",
    );
  }
  const wanted = new Set(networks.map(({ name }) => name));
  const gone = (await agent.networks()).filter((one) => one.set === set && !wanted.has(one.name));
  const steps: Step[] = [];
  for (const { id, name, revision } of gone.sort((one, other) => one.name < other.name ? -1 : 1)) {
    const { length } = (await agent.endpoints(id)).filter(({ isSpare }) => !isSpare);
    if (length > 0) {
      throw refusal(
        `--prune would delete ${name}, which has endpoints (${length}). See \`agent endpoint ls ${name}\``,
      );
    }
    steps.push({
      difference: { name, action: "deleted", changes: [], kept: [], warnings: [] },
      sharing: [],
      run: () => agent.deleteNetwork(id, { ifRevision: revision }),
    });
  }
  return steps;
}

function noteProgress(ports: Ports, verb: string, done: number, all: number): void {
  if (done % PROGRESS_STEP === 0) note(ports, `${verb} ${done} of ${all} networks`);
}
