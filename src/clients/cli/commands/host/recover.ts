import { listed } from "../../../../health/mod.ts";
import type { RecoveryReport } from "../../../../model/mod.ts";
import { AgentClient } from "../../api/client.ts";
import { CommandError } from "../../errors.ts";
import { readInputFile } from "../../input_file.ts";
import { EXIT_CODES } from "../../exit.ts";
import type { Format } from "../../options.ts";
import type { Lifecycle, Membership, Ports } from "../../ports.ts";
import { note } from "../../print.ts";
import { type Begin, beginOptions, noteHowItRuns, sayTo, stay } from "./begin.ts";
import { readUnlockKey, whenStarted } from "./unlock.ts";

/** What else lost writes can undo. `src/agent/lifecycle_test.ts` checks that the warnings leave out no restriction. */
const OTHER_RESTRICTIONS = [
  "The same goes for:",
  "  - withdrawals, and changes of release keys",
  "  - root CA rotations, and replaced keys of hosts and device tunnels",
  "  - revoked tokens that require approval",
  "  - connection limits, connection logs, and the fixed sources of routes",
  "  - shared labels and label readers",
  "  - removed networks, routes, services and DNS records",
  "  - changes to allowed hosts, node labels, spokes, exclusive sets, autolock and settings",
].join("\n");

/** Refuses options that do not apply together with `option`. @throws {CommandError} */
export function requireNone(option: string, given: Readonly<Record<string, unknown>>): void {
  const wrong = Object.entries(given).find(([, value]) => value !== undefined && value !== false);
  if (wrong === undefined) return;
  throw new CommandError(EXIT_CODES.usage, `${wrong[0]} cannot be used with ${option}`);
}

/** The report for JSON, with times as text. */
function shownReport({ kept: { writtenAtMs, ...kept }, ...report }: RecoveryReport) {
  return { ...report, kept: { ...kept, writtenAt: new Date(writtenAtMs).toISOString() } };
}

/** The report as text. With the mode `look`, nothing was changed. */
function reportText(report: RecoveryReport, mode: "done" | "look"): string {
  const { kept, discarded, rekeyed, uncommitted, incarnation, clusterId } = report;
  const [keeps, discards] = mode === "look"
    ? ["Would keep", "Would discard"]
    : ["Kept", "Discarded"];
  const { managers } = discarded;
  const lost = managers.length === 0
    ? "no other manager"
    : `${count(managers.length, "manager")} (${managers.join(", ")}) with ` +
      count(discarded.endpoints, "endpoint");
  return [
    mode === "look"
      ? `Cluster ${clusterId}: nothing has been changed.`
      : `Cluster ${clusterId} continues as incarnation ${incarnation.id}, generation ` +
        `${incarnation.generation}.`,
    `${keeps}: ${count(kept.nodes, "node")}, ${count(kept.networks, "network")}, ` +
    `${count(kept.endpoints, "endpoint")}, as of revision ${kept.revision}, ` +
    `last written ${new Date(kept.writtenAtMs).toISOString()}.`,
    ...(uncommitted === 0 ? [] : [
      `This may include writes that were never confirmed to a client: the last ${
        count(uncommitted, "entry", "entries")
      } of the log.`,
    ]),
    `${discards}: ${lost}; ${count(discarded.tokens, "join token")}; all later writes.`,
    ...(discarded.operators === undefined ? [] : [
      `${discards} the operators ${discarded.operators.join(", ")}. ` +
      "Add them again with `agent operator add`.",
    ]),
    ...(discarded.devices === undefined ? [] : [
      `${discards} the access of ${
        count(discarded.devices, "device")
      }, because later removals and key changes are lost. ` +
      "Review `agent device ls`, and run `agent device renew --keep-expiry` for those that you still trust. " +
      "Add --new-key if a device's key was replaced since; otherwise, its old file works again.",
    ]),
    ...(discarded.rulesOf === undefined ? [] : [
      `${discards} the access that the rules of ${discarded.rulesOf.join(", ")} grant these ` +
      "managers. Run `agent rule apply` after they rejoin.",
    ]),
    ...(report.hasAutolock
      ? [
        "Autolock stays on. If its key is lost, run `agent autolock rotate` before the agent stops.",
      ]
      : []),
    ...(rekeyed === 0 ? [] : [
      `Keys will be rotated for ${count(rekeyed, "encrypted network")} once the hosts reconnect.`,
    ]),
    ...cleartextWarnings(report),
    ...(managers.length === 0 || mode === "look" ? [] : [
      "Before you reconnect a discarded manager that still has its old state, run `agent leave --force` on it and join it again.",
      "The discarded managers had the root CA's key. When the other hosts are back, run `agent ca rotate --wait` and make a new backup.",
    ]),
  ].map((line) => `${line}\n`).join("");
}

function cleartextWarnings({ plainNetworks, outdatedHosts }: RecoveryReport): readonly string[] {
  if (plainNetworks === undefined) return [];
  return [
    `Not encrypted at that revision: ${listed(plainNetworks)}. ` +
    "If you encrypted one of these later, check `agent network ls`, and run `agent " +
    "network update NETWORK --encrypted` if it is still plain. " +
    "Until then, only hosts that used it while it was encrypted block its cleartext.",
    ...(outdatedHosts === undefined ? [] : [
      `Warning: ${
        listed(outdatedHosts)
      } ran a version before 0.7.0 at that revision. Those versions send ` +
      "cleartext on such a network until it is encrypted again. `agent node ls` shows the current versions.",
    ]),
  ];
}

/** The report in the requested format. */
function reportOf(
  report: RecoveryReport,
  format: Format,
  mode: "done" | "look",
): string {
  return format === "json"
    ? `${JSON.stringify(shownReport(report), null, 2)}\n`
    : reportText(report, mode);
}

function count(number: number, one: string, many = `${one}s`): string {
  return `${number} ${number === 1 ? one : many}`;
}

/** `agent init --recover` */
export async function recoverHere(
  ports: Ports,
  { pool, restore, dryRun, ...options }: BeginAgain,
): Promise<number> {
  const { advertise, vtep, format, stateDir, runDir } = options;
  requireNone("--recover", {
    "--pool": pool,
    "--restore": restore,
    "--site": options.site,
    "--public": options.publicAddresses[0],
  });
  const lifecycle = await ports.lifecycle();
  const { start, service } = beginOptions(options);
  const membership = await lifecycle.recover(
    { stateDir, runDir, advertise, vtep, start, service, mode: dryRun ? "look" : "recover" },
    sayTo(ports),
    (report) => {
      ports.process.stdout.write(reportOf(report, format, dryRun ? "look" : "done"));
      // The only manager has missed nothing.
      if (report.discarded.managers.length === 0) return;
      note(
        ports,
        "If this manager had fallen behind, a recovery undoes the rule changes, bans and host " +
          `removals that it missed. Repeat them afterwards.\n${OTHER_RESTRICTIONS}`,
      );
    },
    () => {
      const key = readUnlockKey(ports);
      // The recovered agent starts locked. If it does not start, the recovery reports that.
      if (!dryRun) whenStarted(() => new AgentClient(runDir).unlock(key)).catch(() => {});
      return key;
    },
  );
  if (membership === null) return EXIT_CODES.ok;
  return await showRunning(ports, lifecycle, options, membership);
}

/** `agent init --restore` */
export async function restoreHere(
  ports: Ports,
  { pool, restore, dryRun, ...options }: BeginAgain & { readonly restore: string },
): Promise<number> {
  requireNone("--restore", { "--pool": pool, "--dry-run": dryRun });
  const key = ports.process.takeVariable("AGENT_RECOVERY_KEY") ?? readKey(ports);
  const lifecycle = await ports.lifecycle();
  const membership = await lifecycle.restore(
    { ...beginOptions(options), file: restore, key },
    sayTo(ports),
    (report) => ports.process.stdout.write(reportOf(report, options.format, "done")),
  );
  note(
    ports,
    "The restore undoes all rule changes, bans and host removals made after the backup. " +
      `Repeat them now.\n${OTHER_RESTRICTIONS}`,
  );
  note(
    ports,
    "Hosts that joined after the backup keep their networks, but lose contact with the " +
      "members. `agent doctor` lists them. Run `agent join` with a new token on each.",
  );
  note(
    ports,
    "The other hosts will try the manager addresses they already know. " +
      `If ${membership.controlAddress} is not one of them, run \`agent follow ` +
      `${membership.controlAddress}\` on each host. ` +
      "Do the same if the cluster has been restored or recovered since this backup was made.",
  );
  return await showRunning(ports, lifecycle, options, membership);
}

function readKey(ports: Ports): string {
  note(ports, "Enter the recovery key, then press Ctrl-D:");
  return readInputFile(ports, "the recovery key", "-").trim();
}

async function showRunning(
  ports: Ports,
  lifecycle: Lifecycle,
  options: Begin,
  membership: Membership,
): Promise<number> {
  const announce = () => Promise.resolve(noteHowItRuns(ports, membership));
  if (options.foreground) return await stay(ports, lifecycle, options, announce);
  await announce();
  return EXIT_CODES.ok;
}

interface BeginAgain extends Begin {
  readonly pool: string | undefined;
  readonly restore: string | undefined;
  readonly dryRun: boolean;
}
