/**
 * A User Mode Linux guest for one command: a whole kernel with ESP that runs as an ordinary process. It boots
 * in two to three seconds, has one CPU, and sees this machine's files below a writable layer of its own.
 *
 * @module
 */
import { createWriteStream, existsSync, statfsSync } from "node:fs";
import { once } from "node:events";
import { Readable } from "node:stream";
import process from "node:process";
import { Child } from "../runner/child.ts";
import { RunDirectory } from "../runner/run_directory.ts";

export interface GuestOptions {
  readonly cpu: number;
  readonly memoryMiB: number;
  /** See {@linkcode memoryDirectory}. */
  readonly memory: string;
  /** The library to preload for its kernel on this CPU; empty when none is needed. */
  readonly library: string;
  /** Directory of its kernel and the modules. */
  readonly modules: string;
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  /** Directories below the guest's own /tmp or /run that it sees all the same. */
  readonly hidden: readonly string[];
  /** Directories in which the guest's writes go to this machine. */
  readonly shares: readonly string[];
  /** A TAP device of this machine, which becomes its `eth0`. Without one it has no network. */
  readonly tap?: string | undefined;
}

const quote = (text: string) => `'${text.replaceAll("'", `'\\''`)}'`;

/** The script that runs `command` in the guest, with the caller's environment and directory. */
export function commandScript(command: readonly string[], options: GuestOptions): string {
  const exports = Object.entries(options.env)
    // A shell cannot set names that are not identifiers (exported bash functions).
    .filter(([name]) => /^[A-Za-z_][A-Za-z0-9_]*$/.test(name))
    .map(([name, value]) => `export ${name}=${quote(value)}`);
  return [
    ...exports,
    "export PATH=$PATH:/usr/sbin:/sbin AGENT_LAB=guest",
    // The guest has a /tmp of its own.
    '[ -d "$TMPDIR" ] || unset TMPDIR',
    `cd ${quote(options.cwd)} || exit 125`,
    `exec ${command.map(quote).join(" ")}`,
    "",
  ].join("\n");
}

/**
 * The directory for the guest's memory file. Its file system must have room for all of it, or the guest dies
 * of SIGBUS (containers often have a /dev/shm of 64 MiB). It must also allow execution, which Docker's /dev/shm does not.
 */
export function memoryDirectory(memoryMiB: number): string {
  for (const directory of ["/dev/shm", "/tmp", "/var/tmp"]) {
    try {
      const { bavail, bsize } = statfsSync(directory);
      if (bavail * bsize >= memoryMiB * 2 ** 20 && allowsExecution(directory)) return directory;
    } catch {
      // It does not exist: try the next one.
    }
  }
  throw new Error(
    `Cannot start the guest: none of /dev/shm, /tmp and /var/tmp has ${memoryMiB} MiB free and allows execution; ` +
      "free some space, or give it less with --memory",
  );
}

function allowsExecution(directory: string): boolean {
  const args = ["--noheadings", "--output", "OPTIONS", "--target", directory];
  const mounts = new TextDecoder().decode(
    new Deno.Command("findmnt", { args }).outputSync().stdout,
  );
  // Of several mounts at one place, the last is on top.
  return !/\bnoexec\b.*$/.test(mounts.trimEnd());
}

/** One guest, from boot to the end of its one command. */
export class Guest {
  readonly #run: RunDirectory;
  readonly #child: Child;
  readonly #outputs: Promise<unknown>[] = [];
  #ended = false;

  constructor(command: readonly string[], options: GuestOptions) {
    this.#run = new RunDirectory("agent-lab");
    try {
      this.#write(command, options);
      this.#child = this.#boot(options);
      this.#connect();
    } catch (error) {
      this.close();
      throw error;
    }
  }

  #write(command: readonly string[], options: GuestOptions): void {
    const directory = this.#run.path;
    const shares = [directory, ...options.shares].map((share) => `${share}\n`).join("");
    Deno.writeTextFileSync(`${directory}/command`, commandScript(command, options));
    Deno.writeTextFileSync(`${directory}/shares`, shares);
    Deno.writeTextFileSync(
      `${directory}/hidden`,
      options.hidden.map((path) => `${path}\n`).join(""),
    );
    Deno.symlinkSync(options.modules, `${directory}/modules`);
    Deno.copyFileSync(new URL("./lab_guest.sh", import.meta.url), `${directory}/init`);
    Deno.chmodSync(`${directory}/init`, 0o755);
  }

  #boot(options: GuestOptions): Child {
    const directory = this.#run.path;
    return new Child([
      `${options.modules}/linux.uml`,
      `mem=${options.memoryMiB}M`,
      "rootfstype=hostfs",
      "rootflags=/",
      "ro",
      `init=${directory}/init`,
      `agent.run=${directory}`,
      `uml_dir=${directory}/`,
      "con=null",
      "con0=null,fd:1",
      "ssl0=null,fd:3",
      "ssl1=null,fd:4",
      ...options.tap === undefined ? [] : [`eth0=tuntap,${options.tap}`],
      "panic=-1",
      "quiet",
    ], {
      cpu: options.cpu,
      stdio: ["ignore", "pipe", "pipe", "pipe", "pipe"],
      env: {
        PATH: `${options.env.PATH ?? ""}:/usr/sbin:/usr/bin:/sbin:/bin`,
        TMPDIR: options.memory,
        ...(options.library !== "" && { LD_PRELOAD: options.library }),
      },
    });
  }

  /** The kernel's messages go to a file, the command's output to ours. */
  #connect(): void {
    const console = createWriteStream(`${this.#run.path}/console`);
    const [, out, err, ...lines] = this.#child.process.stdio;
    for (const stream of [out, err]) {
      if (stream instanceof Readable) stream.pipe(console, { end: false });
    }
    for (const [index, sink] of [process.stdout, process.stderr].entries()) {
      const line = lines[index];
      if (!(line instanceof Readable)) throw new Error("The guest has no serial lines");
      line.pipe(sink, { end: false });
      this.#outputs.push(once(line, "end"));
    }
  }

  /** The command's exit status; if there is none, 125, and the kernel's last messages go to stderr. */
  async status(): Promise<number> {
    await this.#child.status;
    await Promise.all(this.#outputs);
    const status = `${this.#run.path}/status`;
    if (existsSync(status)) return Number.parseInt(Deno.readTextFileSync(status), 10);
    if (!this.#ended) {
      const console = Deno.readTextFileSync(`${this.#run.path}/console`);
      const words = console.replaceAll("\r", "").trimEnd().split("\n").slice(-15).join("\n");
      process.stderr.write(
        `${words}\nlab: the guest ended before its command did; above is what its kernel said last\n`,
      );
    }
    return 125;
  }

  /** Kills the guest at once. The command gets no signal; nothing of it outlives the guest. */
  async end(): Promise<void> {
    this.#ended = true;
    await this.#child.kill();
  }

  /** Removes the guest's files from this machine. */
  close(): void {
    this.#run[Symbol.dispose]();
  }
}
