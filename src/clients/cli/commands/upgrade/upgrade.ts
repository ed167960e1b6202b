import { type Id, present } from "../../../../base/mod.ts";
import { isMostlySilent, isRolloutBusy, progressOf } from "../../../../health/mod.ts";
import { DEFAULT_ROLLOUT } from "../../../../protocol/mod.ts";
import type {
  RolloutPatch,
  RolloutView,
  UpgradeView,
  WithdrawalView,
} from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { isAway, pause } from "../../api/poll.ts";
import {
  argument,
  type Command,
  command,
  flag,
  group,
  option,
  optionalArgument,
} from "../../command.ts";
import { formatDurationMs } from "../../duration.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import {
  client,
  directory,
  duration,
  type Format,
  integer,
  labelOptions,
  stateDir,
  text,
} from "../../options.ts";
import type { Ports } from "../../ports.ts";
import { note, print } from "../../print.ts";
import {
  isBlocked,
  omissionsOf,
  reasonNotToStore,
  type StartPlan,
  warningsOf,
} from "./start_plan.ts";
import { formatHosts, formatReturned, formatUpgrade, formatWithdrawal } from "./upgrade_text.ts";

/** Time between two looks at a rollout. */
const LOOK_MS = 2_000;
/** How long `start` waits until all managers have the programs. */
const COPY_MS = 120_000;
/** How long `withdraw --wait` waits for hosts that are returning. */
const RETURN_MS = 600_000;

const wait = flag(
  "--wait",
  "Show progress until all reachable hosts are done. Fails if a host rolls back, refuses " +
    "the release, or has to wait for a host that is down.",
);

const start = command("start", {
  brief: "Roll out a signed release in waves.",
  description:
    "Lists the hosts that cannot take part, uploads the binaries in DIR, and replaces an " +
    "unfinished rollout. The cluster stores the release for hosts that come later. " +
    "DIR must contain SHA256SUMS, its signature SHA256SUMS.sig, and " +
    "binaries such as agent-0.7.0-linux-x86_64.",
  examples: [
    "agent upgrade start packages --dry-run",
    "agent upgrade start packages --label ring=first --wait",
    "agent upgrade start packages --window 02:00-05:00",
  ],
  parameters: {
    ...client,
    path: argument(directory, "Directory containing the release."),
    labels: labelOptions("--label", "Upgrade only hosts with this label."),
    trialMs: option(
      "--trial",
      duration,
      `How long the new version must stay healthy before a host keeps it (default: ${
        formatDurationMs(DEFAULT_ROLLOUT.trialMs)
      }).`,
    ),
    maxWave: option(
      "--max-wave",
      integer("HOSTS", 1, 1000),
      `Maximum number of hosts per wave (default: ${DEFAULT_ROLLOUT.maxWave}).`,
    ),
    maxFailures: option(
      "--max-failures",
      integer("HOSTS", 0),
      `Number of hosts that may roll back without stopping the rollout (default: ${DEFAULT_ROLLOUT.maxFailures}).`,
    ),
    window: option(
      "--window",
      text("HH:MM-HH:MM"),
      "Restart agents only during these hours, in each host's time zone.",
    ),
    dryRun: flag("--dry-run", "Only show what each host would do."),
    wait,
  },
  run: async (ports, { runDir, format, path, dryRun, wait, ...terms }) => {
    const { readRelease, upload } = await import("./release_files.ts");
    const { release, programs } = readRelease(path);
    const agent = await clusterClient(ports, runDir);
    const request = {
      ...terms,
      release,
      architectures: programs.map(({ architecture }) => architecture),
    };
    const planned = await agent.startRollout({ ...request, dryRun: true });
    const { rollout, earlier: kept = [] } = planned;
    if (rollout === null || rollout.hosts.length === 0) {
      throw new CommandError(EXIT_CODES.failed, "No host has these labels. See agent node ls");
    }
    const { hosts } = rollout;
    const managerIds = (await agent.managers()).items.map(({ id }) => id);
    const [before, { level = 0 }] = await Promise.all([agent.upgrade(), agent.cluster()]);
    const goesAhead = announce(ports, { rollout, kept, managerIds, before, level }, { dryRun });
    if (dryRun || !goesAhead) {
      print(ports, format, planned, () => formatHosts(hosts));
      return EXIT_CODES.ok;
    }
    for (const program of programs) await upload(ports, agent, program);
    const { rollout: begun } = await agent.startRollout(request);
    const endMs = Date.now() + COPY_MS;
    const view = await follow(
      ports,
      agent,
      (rollout) =>
        wait ? isRolloutBusy(rollout) : rollout.copyingManagers.length > 0 && Date.now() < endMs,
    );
    if (view.rollout?.id !== begun?.id) {
      throw new CommandError(EXIT_CODES.failed, "A different rollout has replaced this one");
    }
    if (isBlocked(rollout)) {
      throw new CommandError(
        EXIT_CODES.failed,
        "No host can install this release now. It was stored for hosts that reconnect or join later",
      );
    }
    const unable = (all: RolloutView["hosts"] = []): number =>
      all.filter(({ state }) => state === "unable").length;
    const code = show(ports, format, view, { wait });
    return wait && unable(view.rollout?.hosts) > unable(hosts) ? EXIT_CODES.failed : code;
  },
});

const status = command("status", {
  brief: "Show the rollout's progress, the remaining hosts and the release keys.",
  examples: ["agent upgrade status", "agent upgrade status --wait"],
  parameters: { ...client, wait },
  run: async (ports, { runDir, format, wait }) => {
    const agent = await clusterClient(ports, runDir);
    const view = await agent.upgrade();
    return show(ports, format, wait ? await follow(ports, agent, isRolloutBusy) : view, { wait });
  },
});

const trust = command("trust", {
  brief: "Set or show the release keys that this host trusts.",
  description:
    "Replaces this host's release keys. Anyone who has both a matching private key and " +
    "manager access can run any program on this host as root. A host without a key is " +
    "excluded from rollouts.",
  examples: ["agent upgrade trust release_key.pub", "agent upgrade trust --none"],
  parameters: {
    ...client,
    stateDir,
    path: optionalArgument(
      text("FILE"),
      "File with one OpenSSH public key per line, or - for standard input.",
    ),
    none: flag("--none", "Remove all keys."),
  },
  run: async (ports, { format, path, none, ...directories }) => {
    if (none && path !== undefined) {
      throw new CommandError(EXIT_CODES.usage, "Specify either a file or --none");
    }
    const { pinKeys, pinnedKeys, readKeys } = await import("./release_files.ts");
    if (path !== undefined) await pinKeys(directories, readKeys(ports, path));
    else if (none) await pinKeys(directories, { number: 0, keys: new Map() });
    const pinned = pinnedKeys(directories);
    const keys = [...pinned?.keys.keys() ?? []];
    const line = keys.length === 0
      ? "This host has no release key"
      : `This host trusts releases signed by ${keys.join(" and ")}`;
    print(ports, format, { keys, number: pinned?.number ?? 0 }, () => `${line}\n`);
    return EXIT_CODES.ok;
  },
});

const rekey = command("rekey", {
  brief: "Replace the release keys on all hosts, using a signed statement.",
  description:
    "FILE contains the line `agent-release-keys NUMBER`, followed by the new public keys. " +
    "FILE.sig must contain a signature from a currently trusted key. A host accepts the " +
    "statement only if NUMBER is higher than the last one that it accepted.",
  examples: ["agent upgrade rekey KEYS"],
  parameters: { ...client, path: argument(text("FILE"), "Statement file.") },
  run: async (ports, { runDir, format, path }) => {
    const { statement, fingerprints } = (await import("./release_files.ts")).readStatement(path);
    const view = await (await clusterClient(ports, runDir)).replaceReleaseKeys(statement);
    note(ports, `New release keys: ${fingerprints.join(", ")}`);
    print(
      ports,
      format,
      view,
      () =>
        "Each host receives the keys when it next reports to the leader. See agent upgrade status\n",
    );
    note(
      ports,
      `Pass ${path} as --release-key on new hosts. ` +
        "With only a public key, they would also accept older key statements.",
    );
    return EXIT_CODES.ok;
  },
});

const withdraw = command("withdraw", {
  brief: "Withdraw a release from all hosts, using a signed statement.",
  description:
    "FILE contains the line `agent-release-withdrawal NUMBER`, followed by the version. " +
    "FILE.sig must contain a signature from a currently trusted key, and NUMBER must be higher " +
    "than that of the last withdrawal. Workers return to their previous program at once, and " +
    "all hosts refuse the version permanently.",
  examples: ["agent upgrade withdraw WITHDRAWAL --wait"],
  parameters: {
    ...client,
    path: argument(text("FILE"), "Statement file."),
    wait: flag(
      "--wait",
      "Wait for reachable hosts to return. Fails if any host still runs the version.",
    ),
  },
  run: async (ports, { runDir, format, path, wait }) => {
    const { statement, version } = (await import("./release_files.ts")).readWithdrawal(path);
    const agent = await clusterClient(ports, runDir);
    const stored = await agent.withdrawRelease(statement);
    const view = wait ? await followReturn(ports, agent, stored, version) : stored;
    const withdrawal = withdrawalIn(view, version);
    const former = new Set(withdrawalIn(stored, version).hosts.map(({ nodeId }) => nodeId));
    // The withdrawal has succeeded even if the leader is away by now.
    const nodes = wait && former.size > 0
      ? await agent.nodes().catch((error) => isAway(error) ? [] : Promise.reject(error))
      : [];
    const returned = nodes.filter(({ id, agentVersion }) =>
      former.has(id) && agentVersion !== version
    );
    print(ports, format, view, () => formatWithdrawal(withdrawal) + formatReturned(returned));
    return wait && withdrawal.hosts.length > 0 ? EXIT_CODES.failed : EXIT_CODES.ok;
  },
});

/** `agent upgrade …` */
export const upgrade = group("upgrade", {
  brief: "Upgrade the cluster's hosts to a signed release.",
  examples: ["agent upgrade start packages", "agent upgrade status"],
  commands: [
    start,
    status,
    switchTo("paused", "pause", "Pause all rollouts, so that no new trials or downloads start."),
    switchTo(
      "running",
      "resume",
      "Resume a paused or stopped rollout, skipping failed hosts.",
    ),
    switchTo(
      "cancelled",
      "cancel",
      "Cancel all rollouts. Hosts in a trial roll back; upgraded hosts do not.",
    ),
    trust,
    rekey,
    withdraw,
  ],
});

function switchTo(state: RolloutPatch["state"], name: string, brief: string): Command {
  return command(name, {
    brief,
    examples: [`agent upgrade ${name}`],
    parameters: {
      ...client,
      version: optionalArgument(
        text("VERSION"),
        "Change only the rollouts of this version.",
      ),
    },
    run: async (ports, { runDir, format, version }) =>
      show(
        ports,
        format,
        await (await clusterClient(ports, runDir)).updateRollout({ state, version }),
        {
          wait: false,
        },
      ),
  });
}

/** Prints what a start would do. Returns whether it would change anything. @throws {CommandError} */
function announce(
  ports: Ports,
  plan: StartPlan,
  { dryRun }: { readonly dryRun: boolean },
): boolean {
  for (const line of omissionsOf(plan)) note(ports, line);
  if (plan.rollout.hosts.every(({ state }) => state === "unable" || state === "upgraded")) {
    const reason = reasonNotToStore(plan);
    if (isBlocked(plan.rollout) && (dryRun || reason !== null)) {
      throw new CommandError(
        EXIT_CODES.failed,
        "No host can install this release, so nothing was changed",
      );
    }
    if (reason !== null) {
      note(
        ports,
        `All these hosts run this version or a newer one, so nothing was changed. ${reason}.`,
      );
      return false;
    }
    note(
      ports,
      "There is no host to upgrade now. Hosts that reconnect or join later will get this release.",
    );
  }
  for (const line of warningsOf(plan)) note(ports, line);
  return true;
}

function withdrawalIn({ withdrawals }: UpgradeView, version: string): WithdrawalView {
  return present(withdrawals?.find((one) => one.version === version), "The withdrawal");
}

/** A returning host is unreachable while it restarts, so it still counts. */
async function followReturn(
  ports: Ports,
  agent: AgentClient,
  first: UpgradeView,
  version: string,
): Promise<UpgradeView> {
  const endMs = Date.now() + RETURN_MS;
  const returning = new Set<Id>();
  for (let view = first, said = 0;;) {
    const { hosts } = withdrawalIn(view, version);
    for (const { nodeId, state } of hosts) if (state === "returning") returning.add(nodeId);
    const left = hosts.filter(({ nodeId, state }) =>
      state !== "unable" && returning.has(nodeId)
    ).length;
    if (left === 0 || Date.now() > endMs) return view;
    if (left !== said) note(ports, `Hosts returning from ${version}: ${left}`);
    said = left;
    await pause(LOOK_MS);
    view = await agent.upgrade().catch((error) => isAway(error) ? view : Promise.reject(error));
  }
}

/** The agent that this command asks restarts, too. */
async function follow(
  ports: Ports,
  agent: AgentClient,
  goesOn: (rollout: RolloutView) => boolean,
): Promise<UpgradeView> {
  for (let said = "", calmLooks = 0;; await pause(LOOK_MS)) {
    const view = await agent.upgrade().catch((error) =>
      isAway(error) ? null : Promise.reject(error)
    );
    if (view?.rollout === null) return view;
    calmLooks = view === null || goesOn(view.rollout) ? 0 : calmLooks + 1;
    // To a new leader, hosts are unreachable until they have found it.
    const isSure = calmLooks > 10 ||
      view?.rollout.hosts.every(({ state, isSilent }) =>
        state !== "unreachable" && state !== "held" && !isSilent
      );
    if (
      view !== null && calmLooks > 0 &&
      (isSure || isRolloutBusy(view.rollout) || view.rollout.state !== "running")
    ) return view;
    const line = view === null ? "No manager is reachable." : progressOf(view.rollout);
    if (line !== said) note(ports, line);
    said = line;
  }
}

function show(
  ports: Ports,
  format: Format,
  view: UpgradeView,
  { wait }: { readonly wait: boolean },
): number {
  const { rollout } = view;
  print(ports, format, view, () => formatUpgrade(view));
  const hasFailed = rollout !== null &&
    (rollout.state !== "running" ||
      isMostlySilent(rollout) ||
      rollout.hosts.some(({ state, wave }) =>
        state === "failed" || state === "held" || (state === "unreachable" && wave !== null)
      ));
  return wait && hasFailed ? EXIT_CODES.failed : EXIT_CODES.ok;
}
