/**
 * Runs a command in a kernel with the features that tests and benchmarks need; see `usage`.
 *
 * @module
 */
import { parseArgs } from "node:util";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { availableCpus, Child, onInterrupt } from "../runner/child.ts";
import { Guest } from "./guest.ts";
import { type Feature, features, missingFeatures, parseNeeds } from "./kernel_probe.ts";

/** Features that must be requested: only the guest has a clock that may be set, and few tests need the modules of bridges. */
const onRequest = ["clock", "bridge-nf", "bridge-ct"];
const usual = features.filter((feature) => !onRequest.includes(feature)).join(" ");

const usage = `Usage: scripts/lab [OPTIONS] -- CMD [ARG...]

Runs CMD in a kernel that has ESP with AES-GCM, VXLAN, nftables, flower and netem: this kernel if it has
them all, otherwise a User Mode Linux guest. Output, directory, environment and exit status are CMD's own;
its standard input is closed. In the guest, what CMD writes stays only below the current directory
and each --share; all else is gone with the guest.

  --kernel auto|host|guest   where (default: auto)
  --needs "FEATURE..."       what auto looks for (default: ${usual})
  --cpu N                    the one CPU it runs on (default: the last)
  --timeout SECONDS          ends it after that time, with exit status 124
  --share DIR                the guest's writes below DIR stay, too; may be repeated
  --memory MIB               the guest's memory (default: 2048)

Exit status 125: the lab itself failed.`;

const root = fileURLToPath(new URL("../..", import.meta.url)).replace(/\/$/, "");

class UsageError extends Error {}

function parse(args: string[]) {
  const split = args.indexOf("--");
  const { values } = parseArgs({
    args: split < 0 ? args : args.slice(0, split),
    options: {
      kernel: { type: "string", default: "auto" },
      needs: { type: "string", default: usual },
      cpu: { type: "string" },
      timeout: { type: "string" },
      share: { type: "string", multiple: true, default: [] },
      memory: { type: "string", default: "2048" },
      help: { type: "boolean" },
    },
  });
  if (values.help) return undefined;
  const command = split < 0 ? [] : args.slice(split + 1);
  if (command.length === 0) throw new UsageError("no command was given after --");
  if (!["auto", "host", "guest"].includes(values.kernel)) {
    throw new UsageError(`--kernel ${values.kernel} is none of auto, host, guest`);
  }
  return {
    command,
    kernel: values.kernel,
    needs: parseNeeds(`// needs: ${values.needs}`).features,
    shares: values.share.map((directory) => Deno.realPathSync(directory)),
    // Not the first CPU, because that one serves most interrupts.
    cpu: values.cpu === undefined ? availableCpus().at(-1) ?? 0 : natural("--cpu", values.cpu),
    memoryMiB: natural("--memory", values.memory),
    timeoutMs: values.timeout === undefined
      ? undefined
      : natural("--timeout", values.timeout) * 1000,
  };
}

function natural(option: string, text: string): number {
  if (!/^\d{1,6}$/.test(text)) throw new UsageError(`${option} ${text} is not a whole number`);
  return Number(text);
}

/** Runs scripts/setup; returns what it prints. */
async function setup(...args: readonly string[]): Promise<string> {
  const { success, stdout } = await new Deno.Command(`${root}/scripts/setup`, {
    args: [...args],
    stdin: "null",
    stdout: "piped",
  }).output();
  if (!success) Deno.exit(125);
  return new TextDecoder().decode(stdout).trim();
}

async function useGuest(kernel: string, needs: readonly Feature[]): Promise<boolean> {
  if (kernel !== "auto") return kernel === "guest";
  await setup("--for", "host-lab");
  return (await missingFeatures(needs)).length > 0;
}

/**
 * Directories that the guest must share with this machine: the current one, and the repository if the guest's
 * tmpfs would hide it.
 */
function sharedDirectories(cwd: string, asked: readonly string[]): string[] {
  const hidden = /^\/(tmp|run|dev\/shm)\//.test(root) ? [root] : [];
  const all = [...hidden, ...(cwd === "/" ? [] : [cwd]), ...asked];
  return all.filter((directory, index) => all.indexOf(directory) === index);
}

async function run(): Promise<number> {
  const options = parse(Deno.args);
  if (options === undefined) {
    console.log(usage);
    return 0;
  }
  const inGuest = await useGuest(options.kernel, options.needs);
  if (inGuest) await setup("--for", "guest-lab");
  const library = inGuest ? await setup("--guest-library") : "";
  const modules = inGuest ? await setup("--guest-modules") : "";
  let over: number | undefined;
  let end: () => Promise<void>;
  let status: Promise<number>;
  let close = () => {};
  const stop = (reason: number) => {
    over ??= reason;
    void end();
  };
  // Listens before anything is made. `stop` runs only after the first `await`, when `end` is set.
  const stopListening = onInterrupt(stop);
  if (inGuest) {
    const cwd = Deno.cwd();
    const guest = new Guest(options.command, {
      ...options,
      library,
      modules,
      cwd,
      env: Deno.env.toObject(),
      shares: sharedDirectories(cwd, options.shares),
    });
    end = () => guest.end();
    status = guest.status();
    close = () => guest.close();
  } else {
    const child = new Child(options.command, {
      cpu: options.cpu,
      stdio: ["ignore", "inherit", "inherit"],
    });
    end = () => child.end({ graceMs: 10_000 });
    status = child.status;
  }
  const timer = options.timeoutMs === undefined
    ? undefined
    : setTimeout(() => stop(124), options.timeoutMs);
  try {
    const result = await status;
    if (over === 124) process.stderr.write("lab: the command was ended: its time was over\n");
    return over ?? result;
  } finally {
    clearTimeout(timer);
    stopListening();
    close();
  }
}

try {
  Deno.exit(await run());
} catch (error) {
  process.stderr.write(`lab: ${error instanceof Error ? error.message : error}\n`);
  if (error instanceof UsageError) process.stderr.write("lab: see scripts/lab --help\n");
  Deno.exit(125);
}
