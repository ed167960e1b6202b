/**
 * Namespaces that a process holds, and commands that are run in them.
 *
 * @module
 */

/** The result of a finished command. */
export interface CommandOutput {
  /** Exit status, as a shell counts it. */
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Options of a command, beside its arguments. */
export interface CommandOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
}

/** A command has failed that was expected to succeed. */
export class CommandError extends Error {
  readonly output: CommandOutput;
  constructor(where: string, argv: readonly string[], output: CommandOutput) {
    const said = (output.stderr + output.stdout).trim();
    super(`${where}: "${argv.join(" ")}" ended with status ${output.status}: ${said}`);
    this.name = "CommandError";
    this.output = output;
  }
}

/** A command that runs on a host in the background. */
export class TestProcess {
  readonly #entry: Deno.ChildProcess;
  readonly status: Promise<number>;
  constructor(entry: Deno.ChildProcess) {
    this.#entry = entry;
    this.status = entry.status.then((status) => status.code);
  }

  get stdout(): ReadableStream<Uint8Array<ArrayBuffer>> {
    return this.#entry.stdout;
  }

  get stderr(): ReadableStream<Uint8Array<ArrayBuffer>> {
    return this.#entry.stderr;
  }

  /** Its process number on the machine, once it has one. */
  async pid(): Promise<number> {
    // nsenter joins a process namespace only in a child: that child is the command.
    const { pid } = this.#entry;
    let ended = false;
    void this.#entry.status.then(() => ended = true);
    while (!ended) {
      const children = await Deno.readTextFile(`/proc/${pid}/task/${pid}/children`).catch(() => "");
      if (children.trim() !== "") return Number.parseInt(children, 10);
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    throw new Error("The command has ended already");
  }

  /** Its process number on its own host. */
  async pidInHost(): Promise<number> {
    const status = await Deno.readTextFile(`/proc/${await this.pid()}/status`);
    return Number(status.match(/^NSpid:.*?(\d+)$/m)?.[1]);
  }

  async kill(signal: Deno.Signal = "SIGTERM"): Promise<void> {
    Deno.kill(await this.pid(), signal);
  }

  /**
   * Continues nsenter, which stops with its command but is not continued with it. While nsenter is stopped,
   * an ended command stays a zombie, and its process namespace does not end.
   */
  wake(): void {
    try {
      this.#entry.kill("SIGCONT");
    } catch {
      // It has ended.
    }
  }
}

/** A set of namespaces in which commands can be run, held by one process. */
export class Namespaces {
  readonly name: string;
  /** Process number, on the machine, of the process that holds the namespaces. */
  readonly pid: number;
  readonly #keeper: Deno.ChildProcess;
  readonly #started = new Set<TestProcess>();

  private constructor(name: string, pid: number, keeper: Deno.ChildProcess) {
    this.name = name;
    this.pid = pid;
    this.#keeper = keeper;
  }

  /**
   * Runs `enter`, which must start a shell in new namespaces. The shell runs `script` and is kept until
   * {@linkcode Namespaces.end}, or until this process dies.
   */
  static async open(name: string, enter: readonly string[], script: string): Promise<Namespaces> {
    const keeper = new Deno.Command("setpriv", {
      args: ["--pdeathsig", "KILL", ...enter, "sh", "-c", `exec 2>&1; set -e\n${script}\n${wait}`],
      env: { PATH: path() },
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    let said = "";
    for await (const part of keeper.stdout.pipeThrough(new TextDecoderStream())) {
      said += part;
      if (/^ready \d+$/m.test(said)) break;
    }
    const pid = said.match(/^ready (\d+)$/m)?.[1];
    if (pid === undefined) {
      await keeper.stdin.close();
      await keeper.status;
      throw new Error(`Cannot make the namespaces of ${name}: ${said.trim()}`);
    }
    return new Namespaces(name, Number(pid), keeper);
  }

  /** The network namespace, as a path on the machine. */
  get netns(): string {
    return `/proc/${this.pid}/ns/net`;
  }

  /** Path on the machine of the file `absolutePath` in the namespaces. */
  path(absolutePath: string): string {
    return `/proc/${this.pid}/root${absolutePath}`;
  }

  /** Ends every process in the namespaces, and so the namespaces. Harmless when repeated. */
  async end(): Promise<void> {
    this.wake();
    await this.#keeper.stdin.close().catch(() => {});
    await this.#keeper.status;
  }

  /** Starts a command; its output is piped, or discarded with `output: "null"`. */
  spawn(
    argv: readonly string[],
    options: CommandOptions & { readonly output?: "piped" | "inherit" | "null" } = {},
  ): TestProcess {
    const command = this.#command(argv, options, options.output ?? "piped");
    const process = new TestProcess(command.spawn());
    this.#started.add(process);
    void process.status.then(() => this.#started.delete(process));
    return process;
  }

  /** As {@linkcode TestProcess.wake}, for all processes that were started. */
  wake(): void {
    for (const process of this.#started) process.wake();
  }

  /** Runs a command, which may fail, until its output is closed, also by processes that it left. */
  async output(argv: readonly string[], options: CommandOptions = {}): Promise<CommandOutput> {
    const { code, stdout, stderr } = await this.#command(argv, options, "piped").output();
    const text = new TextDecoder();
    return { status: code, stdout: text.decode(stdout), stderr: text.decode(stderr) };
  }

  /** Runs a command that must succeed, and returns its standard output. @throws {CommandError} */
  async exec(...argv: readonly string[]): Promise<string> {
    const output = await this.output(argv);
    if (output.status !== 0) throw new CommandError(this.name, argv, output);
    return output.stdout;
  }

  #command(
    argv: readonly string[],
    options: CommandOptions,
    output: "piped" | "inherit" | "null",
  ): Deno.Command {
    const cwd = options.cwd ?? Deno.cwd();
    return new Deno.Command("nsenter", {
      args: ["--target", `${this.pid}`, ...KINDS, `--wdns=${cwd}`, "--", ...argv],
      clearEnv: true,
      env: { ...withoutProxies(Deno.env.toObject()), PATH: path(), ...options.env },
      stdin: "null",
      stdout: output,
      stderr: output,
    });
  }
}

/**
 * Reports that everything is made, then waits until the script's input ends. While a shell waits for a
 * subshell, it reaps orphans as init does. Container runtimes take a zombie for a running process.
 */
const wait = 'echo "ready $pid"; exec 2>/dev/null; (read -r _) || read -r _ || :';

/** Reads the shell's process number on the machine, so it must run before /proc is mounted anew. */
export const ownPid = "read -r pid _ </proc/self/stat";

/** The namespaces of a host. Root of a user namespace may not enter the others, not even those that it is in. */
const KINDS = ["--net", "--mount", "--pid", "--ipc", "--uts"];

export const unshare = ["unshare", ...KINDS, "--fork", "--kill-child=KILL"];

/** No host of a lab can reach the machine's proxy. */
export function withoutProxies(env: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(env).filter(([name]) => !/^(https?|all|no)_proxy$/i.test(name)),
  );
}

/** A plain user's PATH lacks sbin, where `ip` is. */
const path = () => `${Deno.env.get("PATH") ?? ""}:/usr/sbin:/usr/bin:/sbin:/bin`;
