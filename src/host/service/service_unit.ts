import type { Directories } from "../../model/mod.ts";
import { GUARD_FILE, JOINING_FILE } from "../files/mod.ts";

/** The unit's name, for `systemctl` and `journalctl -u`. */
export const UNIT = "agent.service";

/** First line of the agent's unit. A unit without it was not written by the agent. */
const MARK = "# Written by `agent`: change it with `systemctl edit agent`, not here.";

/** Status that `agent run` sends by sd_notify(3) once the kernel has the newest projection. */
export const READY_STATUS = "Ready";

/**
 * Capabilities that the agent keeps, and what it needs them for:
 * - CAP_NET_ADMIN: netlink, and loading the kernel's modules for what it asks for;
 * - CAP_NET_RAW: raw sockets, which announce new addresses, test whether hosts reach each other, and find paths between sites;
 * - CAP_NET_BROADCAST: to receive events of all namespaces on one socket (`NETLINK_LISTEN_ALL_NSID`);
 * - CAP_SYS_ADMIN: `unshare`, `setns` and the mounts that give namespaces their names;
 * - CAP_SYS_CHROOT: to enter the mounts of a workload, whose `/etc/resolv.conf` it restores;
 * - CAP_SYS_PTRACE: to open the namespace of a workload's process, whichever user runs it;
 * - CAP_DAC_READ_SEARCH: a namespace's file may be in a directory that only a different user may enter;
 * - CAP_NET_BIND_SERVICE: name servers have port 53, and the control port may be below 1024.
 */
export const CAPABILITIES = [
  "CAP_NET_ADMIN",
  "CAP_NET_RAW",
  "CAP_NET_BROADCAST",
  "CAP_SYS_ADMIN",
  "CAP_SYS_CHROOT",
  "CAP_SYS_PTRACE",
  "CAP_DAC_READ_SEARCH",
  "CAP_NET_BIND_SERVICE",
] as const;

/**
 * The seccomp filters of the agent and of the programs that it runs. A forbidden call fails, and does not kill the caller.
 *
 * A process keeps its filters across an exec. So a release must pass its trial under the filters of the release before it, and
 * after a withdrawal that one runs under these. Allow a call at least one release before the agent depends on it.
 *
 * `NoNewPrivileges` is left out. It blocks every SELinux transition that the policy does not exempt, so the agent could be left in
 * systemd's own domain, and a manager has no fallback. It would gain little, because no program can exceed the bounding set.
 */
const FILTERS = `# A drop-in lifts one of these filters by assigning it an empty value.
SystemCallArchitectures=native
SystemCallFilter=~@clock @cpu-emulation @debug @module @obsolete @raw-io @reboot @swap
SystemCallErrorNumber=EPERM
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK AF_PACKET
RestrictNamespaces=net mnt`;

/** Maximum number of the agent's open files. systemd's default of 1,024 is enough for only 150 workloads. */
const MAX_OPEN_FILES = 524_288;

/** The command line of a unit. */
export interface UnitCommand {
  /** Path of the program. */
  readonly program: string;
  /** All that follows the program, as the unit has it. */
  readonly rest: string;
  /** The directories that it names. */
  readonly directories: Directories;
}

/**
 * The unit that keeps an agent running.
 *
 * Nothing in it may give the agent mounts of its own (`ProtectSystem`, `PrivateTmp`, `ReadWritePaths`, …): no
 * other process would see a namespace that it names in `/run/netns`.
 *
 * @param command command line that starts this program
 */
export function unitText(command: readonly string[], { stateDir, runDir }: Directories): string {
  const line = [...command, "run", "--state-dir", stateDir, "--run-dir", runDir];
  return textAround(line.map(quoted).join(" "), stateDir);
}

/** The same for the command line of an existing unit. */
export function unitTextOf({ program, rest, directories }: UnitCommand): string {
  return textAround(`${quoted(program, 0)}${rest}`, directories.stateDir);
}

/** A condition's path cannot be quoted. Without these lines, the service merely fails until the host has joined. */
function joinConditions(stateDir: string): string {
  if (/[\r\n]/.test(stateDir)) return "";
  const directory = stateDir.replaceAll("%", "%%");
  return `# Skip the service while the host is still joining.
ConditionPathExists=|${directory}/node.json
ConditionPathExists=|!${directory}/${JOINING_FILE}
`;
}

function textAround(commandLine: string, stateDir: string): string {
  return `${MARK}
[Unit]
Description=Overlay networks of this host (agent)
Wants=network-online.target
After=network-online.target
# Container runtimes need the agent when they start and stop containers.
Before=docker.service containerd.service crio.service podman-restart.service
# A host whose managers are away for an hour comes back by itself.
StartLimitIntervalSec=0
${joinConditions(stateDir)}
[Service]
Type=notify
NotifyAccess=main
ExecStart=${commandLine}
${guardLines(stateDir)}
# An agent that was removed from its cluster, or was told to stop, ends well and stays away.
Restart=on-failure
RestartSec=1
# Only the agent itself: what the kernel has of it goes on forwarding, and so do workloads.
KillMode=process
# If a program on trial runs out of memory, the old one takes over without a restart of the service.
OOMPolicy=continue
TimeoutStopSec=20
LimitNOFILE=${MAX_OPEN_FILES}
CapabilityBoundingSet=${CAPABILITIES.join(" ")}
${FILTERS}

[Install]
WantedBy=multi-user.target
`;
}

/**
 * Runs the fallback script `$0`, unless another user can change it or its directory. The check starts inside that directory, so
 * renaming a parent cannot swap the file afterwards.
 */
export const RUN_GUARD: string = 'cd "$(dirname "$0")" || exit; for file in . guard; do ' +
  "case $(ls -ld $file) in [d-]????-??-?*) test -O $file && continue;; esac; " +
  'echo "Refusing to run $0, because other users can change it" >&2; exit 1; ' +
  'done; exec /bin/sh guard "$@"';

/** How the unit of 0.7.0 runs the script. */
const UNCHECKED_COMMAND = `'test ! -e "$$0" || exec /bin/sh "$$0" "$$1"'`;
const GUARD_COMMAND = `'test -e "$0" || exit 0; ${RUN_GUARD}'`.replaceAll("$", () => "$$");

/** The script exists only after a rollout. With `-+`, it cannot fail the service, and no restriction of the unit applies to it. */
function guardLines(stateDir: string): string {
  const guard = `-+/bin/sh -c ${GUARD_COMMAND} ${quoted(`${stateDir}/${GUARD_FILE}`, 1)}`;
  return `# After a rollout, restore the previous program if the new one keeps failing.
ExecStartPre=${guard} start
ExecStopPost=${guard} stopped
# The default, SIGABRT, would write keys to a core dump.
WatchdogSignal=SIGKILL`;
}

/** Whether a unit runs the fallback script. */
export function hasGuard(text: string): boolean {
  return text.includes(`/${GUARD_FILE}`);
}

/** Adds the lines that run the fallback script to a unit that lacks them. */
export function withGuard(text: string, stateDir: string): string {
  if (hasGuard(text)) return withCheckedGuard(text);
  return text.replace(EXEC_START, (line) => `${line}\n${guardLines(stateDir)}`);
}

/** Makes a unit of 0.7.0 check the fallback script before it runs it. Any other text is unchanged. */
export function withCheckedGuard(text: string): string {
  return text.replaceAll(UNCHECKED_COMMAND, () => GUARD_COMMAND);
}

/** A drop-in that keeps systemd from starting a program that is missing, once a second and for ever. */
export function suspensionText(program: string): string {
  return `# Written by \`agent\` when its package was removed.
[Unit]
ConditionFileIsExecutable=${program.replaceAll("%", "%%")}
`;
}

/** A drop-in for an image, whose data partition is empty at first. systemd checks the condition after the mount. */
export function preinstalledText(stateDir: string): string {
  return `# Written by \`agent install --service\`.
[Unit]
RequiresMountsFor=${quoted(stateDir, 0)}
ConditionPathExists=${stateDir.replaceAll("%", "%%")}/node.json
`;
}

const WORD = String.raw`("(?:[^"\\]|\\.)*"|[^ "\n]+)`;
const EXEC_START = new RegExp(
  `^ExecStart=${WORD}( run --state-dir ${WORD} --run-dir ${WORD}[^\n]*)`,
  "m",
);

/** The command line of a unit that any version has written for a built program; null for any other text. */
export function parseUnit(text: string): UnitCommand | null {
  const [, program, rest = "", stateDir = "", runDir = ""] = EXEC_START.exec(text) ?? [];
  if (!text.startsWith(`${MARK}\n`) || program === undefined) return null;
  return {
    program: unquoted(program, 0),
    rest,
    directories: { stateDir: unquoted(stateDir, 1), runDir: unquoted(runDir, 1) },
  };
}

/** Whether a unit's text was made by {@linkcode unitText} for an agent with these directories. */
export function isUnitOf(text: string, { stateDir, runDir }: Directories): boolean {
  const words = ["", "run", "--state-dir", stateDir, "--run-dir", runDir];
  const directories = words.map(quoted).slice(1).join(" ");
  return text.startsWith(`${MARK}\n`) &&
    text.split("\n").some((line) =>
      line.startsWith("ExecStart=") && line.endsWith(` ${directories}`)
    );
}

/**
 * Quotes a word of a command line for systemd.service(5) and systemd.unit(5). systemd expands variables in
 * every word except the first, which is the program.
 */
function quoted(word: string, position: number): string {
  const named = word.replaceAll("%", "%%");
  const plain = position === 0 ? named : named.replaceAll("$", "$$$$");
  if (/^[\w@%+=:,./$-]+$/.test(plain)) return plain;
  return `"${plain.replace(/["\\]/g, "\\$&").replaceAll("\n", "\\n").replaceAll("\r", "\\r")}"`;
}

/** Undoes {@linkcode quoted}. */
function unquoted(text: string, position: number): string {
  const escapes: Readonly<Record<string, string>> = { n: "\n", r: "\r" };
  const plain = text.startsWith('"')
    ? text.slice(1, -1).replace(/\\(.)/g, (_, letter: string) => escapes[letter] ?? letter)
    : text;
  return (position === 0 ? plain : plain.replaceAll("$$", "$")).replaceAll("%%", "%");
}
