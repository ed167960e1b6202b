import type { LogLevel } from "../../base/mod.ts";
import type { Directories, Labels, NamedWorkload, RecoveryReport } from "../../model/mod.ts";

/** Options of a host that becomes a node. */
export interface BeginOptions extends Directories {
  /** Address at which other hosts reach this one, `192.0.2.1` or with a port; absent: derived from its routes. */
  readonly advertise?: string | undefined;
  /** Underlay address for the overlay's packets; absent: that of `advertise`. */
  readonly vtep?: string | undefined;
  /** Its site; absent: the default one for a founder, and the leader's choice for a joiner. */
  readonly site?: string;
  /** Addresses or names, with or without a port, at which hosts of other sites reach it. */
  readonly publicAddresses?: readonly string[];
  /** With `background`, the agent is running and ready when the promise resolves. */
  readonly start: "background" | "none";
  /** Whether to install the agent as a service, if there is a service manager, so that it starts after a reboot. */
  readonly service: "if-available" | "never";
  /** Called just before the host becomes a member, or once an existing membership is confirmed. */
  readonly pinReleaseKeys?: () => Promise<void> | void;
}

/** Options for founding a cluster. */
export interface InitOptions extends BeginOptions {
  /** Address pool for subnets; absent: the default pool. */
  readonly pool?: string | undefined;
}

/** Options for joining a cluster. */
export interface JoinOptions extends BeginOptions {
  /** Address or host name of a manager, with or without a port. */
  readonly address: string;
  /** `AGTKN-1-…`: a secret. */
  readonly token: string;
  /** Present when `site` must be a new one. */
  readonly newSite?: true;
  /** Labels for the node. */
  readonly labels: Labels;
  /** How long to try again while no manager answers, or none leads. */
  readonly waitMs: number;
}

/** Options for recovering the cluster of this manager after the loss of its quorum. */
export interface RecoverOptions extends BeginOptions {
  /** `look`: only report what would be kept and discarded. */
  readonly mode: "recover" | "look";
}

/** Options for restoring a cluster on a fresh host. */
export interface RestoreOptions extends BeginOptions {
  /** Path of a file that `agent backup` has written. */
  readonly file: string;
  /** `AGTBAK-1-…`: a secret. */
  readonly key: string;
}

/** Options for running the agent. */
export interface RunOptions extends Directories {
  /** The least important level that is logged. */
  readonly logLevel: LogLevel;
  /** Where to serve metrics by plain HTTP: `127.0.0.1`, or with a port; absent: nowhere. */
  readonly metrics?: string | undefined;
  /**
   * Called after everything is loaded, and before the agent does anything. With "never" the agent ends with exit
   * code 0, and has done nothing.
   */
  readonly mayBegin: () => Promise<"now" | "never">;
  /** Called once, when the kernel has all of this node's projection. */
  readonly onReady: () => void;
}

/** The new membership of a host. */
export interface Membership {
  /** Its cluster. */
  readonly clusterId: string;
  /** Its node id. */
  readonly nodeId: string;
  /** Address and port at which other hosts reach it. */
  readonly controlAddress: string;
  /** How the agent was started; `not` for `start: "none"`. */
  readonly runs: "as-service" | "as-process" | "not";
  /** Path of its log when it runs as a process. */
  readonly logPath: string;
  /** Present if the host was such a member already: whether its agent ran. */
  readonly found?: "running" | "stopped";
}

/** Reports a step to the user. */
export type Say = (step: string) => void;

/**
 * The life of an agent on this host. Failures are an `Error` whose message is a sentence for the user. They leave
 * nothing behind.
 */
export interface Lifecycle {
  /** Founds a cluster with this host as its first manager. */
  init(options: InitOptions, say: Say): Promise<Membership>;
  /** Makes this host a node of an existing cluster. */
  join(options: JoinOptions, say: Say): Promise<Membership>;
  /**
   * Makes this manager the only one of its cluster. Calls `tell` with the report before it starts the agent.
   * Resolves with null in the mode `look`. Calls `unlockKey` if the disk is locked; then the started agent is
   * locked too.
   */
  recover(
    options: RecoverOptions,
    say: Say,
    tell: (report: RecoveryReport) => void,
    unlockKey: () => string,
  ): Promise<Membership | null>;
  /** Makes this host the only manager of the cluster in a backup. Calls `tell` like `recover`. */
  restore(
    options: RestoreOptions,
    say: Say,
    tell: (report: RecoveryReport) => void,
  ): Promise<Membership>;
  /** Runs the node until it is told to stop; resolves with the exit code. */
  run(options: RunOptions): Promise<number>;
  /**
   * Removes everything of the agent from this host: the process, if it still runs (it ends by itself when the cluster
   * has removed the node), its objects in the kernel, its service and its files. It does not remove the node from
   * the cluster.
   */
  leave(directories: Directories, say: Say): Promise<void>;
  /** Throws if {@linkcode leave} could not finish. It changes nothing. */
  checkLeave(directories: Directories): Promise<void>;
  /** The command line that starts this program again, by an absolute path. */
  ownCommand(): Promise<readonly string[]>;
  /** Copies this program and its companion files below a prefix, and refreshes its unit. Resolves with their paths. */
  install(request: InstallRequest, say: Say): Promise<readonly string[]>;
  /** Makes the host use this program after a package has installed it, or stops using it before its removal. */
  followPackage(change: "installed" | "removed", usual: Directories, say: Say): Promise<void>;
  /** Removes these files. Resolves with their paths. */
  uninstall(prefix: string): Promise<readonly string[]>;
  /** The namespace of this name, whether it exists or not. Rejects when a different program has the name. */
  namedWorkload(name: string): Promise<NamedWorkload>;
}

/** A connection that blocks the thread while it waits. */
export interface BlockingStream {
  /** Its descriptor, with the same number in the command that this process becomes. */
  readonly fd: number;
  /** Writes all of `bytes`. */
  write(bytes: Uint8Array): void;
  /** Reads 1 to `maxBytes` bytes; returns none at the end of the stream. */
  read(maxBytes: number): Uint8Array;
  /** Closing it again does nothing. */
  close(): void;
}

/** The command that `exec` becomes. */
export interface BecomeOptions {
  /** The program, looked up in `PATH` unless it has a slash, and its arguments. */
  readonly argv: readonly string[];
  /** Descriptors of this program that it inherits, besides those of the caller. */
  readonly keepFds: readonly number[];
  /** Runs in the new namespace, before the command; synchronous. */
  prepare(): void;
}

/**
 * The functions of the machine that `exec` needs. A failed system call throws an `Error` with the kernel's name of
 * the error in `errnoName`, and the name of the call in `call`: `{call: "execvpe", errnoName: "ENOENT"}`.
 */
export interface ExecHost {
  /** Connects to a unix socket. */
  connectUnix(path: string): BlockingStream;
  /**
   * Gives this process and the command that it becomes an `/etc/resolv.conf` of their own. It cannot be undone.
   *
   * @param runDir directory of the agent, which restores the file when the host replaces its own
   */
  useResolvConf(text: string, runDir: string): void;
  /** Becomes a command in a new network namespace, with the caller's environment and limits; does not return. */
  becomeCommand(options: BecomeOptions): never;
}

/** An output stream for text. */
export interface TextOutput {
  /** Writes all of `text`. It is no error when the reader has closed the stream. */
  write(text: string, style?: "black-on-white"): void;
  /** True after a write has found that the reader has closed the stream. */
  readonly isClosed?: boolean;
  /** Whether the stream leads to systemd's journal. */
  readonly isJournal?: boolean;
  /** Width of the terminal; undefined if the stream is a pipe or a file. */
  readonly columns?: number | undefined;
}

/** The process that the command line runs in. */
export interface Process {
  /** Its pid. */
  readonly pid: number;
  /** Its environment variables. */
  environment(): Readonly<Record<string, string>>;
  /** Reads a secret from the environment and deletes it there, so that no process started later inherits it. */
  takeVariable(name: string): string | undefined;
  /** Overwrites a secret in its arguments, so that `ps` no longer shows it. */
  hideArgument(secret: string): void;
  /** For results. */
  readonly stdout: TextOutput;
  /** For everything else. */
  readonly stderr: TextOutput;
  /** Reads a text file; for `-`, standard input. It may have 1 MB by default. */
  readText(path: string, maxBytes?: number): string;
  /** Reads standard input. A terminal shows the prompt, takes one line, and does not show it. */
  readSecret(prompt: string): string;
  /**
   * Makes a file that only its owner may read. The file is complete and durable when this returns. Throws when the
   * file exists, and leaves no partial file when it fails.
   */
  writeNewFile(path: string, bytes: Uint8Array): void;
  /** Throws if `writeNewFile` could not create this file now. Leaves nothing behind. */
  probeNewFile(path: string): void;
  /** Makes or replaces a text file in one step. */
  replaceText(path: string, text: string): void;
  /** Runs a program to its end, without input. Null: there is no such program. */
  run(
    argv: readonly string[],
  ): Promise<{ readonly ok: boolean; readonly stdout: string; readonly stderr: string } | null>;
  /** Resolves with true when standard input has data, with false at its end. */
  inputComes(): Promise<boolean>;
  /** Writes a few bytes to an inherited descriptor, and closes it. */
  writeLast(fd: number, text: string): Promise<void>;
}

/**
 * What the command line needs. Functions load the large parts, so that only the commands that use them load
 * them.
 */
export interface Ports {
  /** The process. */
  readonly process: Process;
  /** Version of this program. */
  readonly version: string;
  /** The commit that it was built from, if it was built. */
  readonly commit?: string | undefined;
  /** Loads the functions for founding, joining and running. */
  lifecycle(): Promise<Lifecycle>;
  /** Loads the functions for becoming a different command. */
  execHost(): Promise<ExecHost>;
}

/** The options of `agent install`. */
export interface InstallRequest {
  /** The directory that contains `bin` and `share`. */
  readonly prefix: string;
  /** The state directory of all later commands; undefined: no change. */
  readonly stateDir: string | undefined;
  /** Whether to install the service before the host joins. */
  readonly service: boolean;
}
