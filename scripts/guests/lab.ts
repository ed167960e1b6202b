/**
 * Runs a command in a kernel with the features that tests and benchmarks need; see `usage`.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { parseArgs } from "node:util";
import process from "node:process";
import { root } from "../packing/commands.ts";
import { availableCpus, Child, onInterrupt } from "../runner/child.ts";
import { isPrivileged, privileges } from "../runner/privileges.ts";
import { claimCpu } from "./cpu_claim.ts";
import { Guest, memoryDirectory } from "./guest.ts";
import { features, missingFeatures, type Needs, parseNeeds } from "./kernel_probe.ts";

/** Features that must be requested: only the guest has a clock that may be set, and few tests need the other modules. */
const onRequest = ["clock", "bridge-nf", "bridge-ct", "wireguard"];
const usual = ["root", ...features.filter((feature) => !onRequest.includes(feature))].join(" ");

const usage = `Usage: scripts/lab [OPTIONS] -- CMD [ARG...]

Runs CMD in a kernel that has ESP with AES-GCM, VXLAN, nftables, flower and netem: this kernel if it has
them all, otherwise a User Mode Linux guest. Output, directory, environment and exit status are CMD's own;
its standard input is closed. In the guest, what CMD writes stays only below the current directory
and each --share; all else is gone with the guest.

  --kernel auto|host|guest   where (default: auto)
  --needs "FEATURE..."       what this kernel must have (default for auto: ${usual});
                             without "root", a user namespace can stand in for root's privileges;
                             with "wireguard", the guest gets that module
  --for PURPOSE              also installs these packages; see scripts/setup
  --prepare                  only sets up, or says what is missing; takes no CMD
  --cpu N|any                the one CPU it runs on (default: the last that no other lab uses); a guest always has one
  --timeout SECONDS          ends it after that time, with exit status 124
  --share DIR                the guest's writes below DIR stay, too; may be repeated
  --memory MIB               the guest's memory (default: 2048)
  --tap NAME                 this TAP device is the guest's eth0 (default: it has no network)

Exit status 125: the lab itself failed.`;

class UsageError extends Error {}

function parse(args: string[]) {
  const split = args.indexOf("--");
  const { values } = parseArgs({
    args: split < 0 ? args : args.slice(0, split),
    options: {
      kernel: { type: "string", default: "auto" },
      needs: { type: "string" },
      for: { type: "string", multiple: true, default: [] },
      prepare: { type: "boolean", default: false },
      cpu: { type: "string" },
      timeout: { type: "string" },
      share: { type: "string", multiple: true, default: [] },
      memory: { type: "string", default: "2048" },
      tap: { type: "string" },
      help: { type: "boolean" },
    },
  });
  if (values.help) return undefined;
  const command = split < 0 ? [] : args.slice(split + 1);
  if (command.length === 0 && !values.prepare) {
    throw new UsageError("no command was given after --");
  }
  if (!["auto", "host", "guest"].includes(values.kernel)) {
    throw new UsageError(`--kernel ${values.kernel} is none of auto, host, guest`);
  }
  return {
    command,
    kernel: values.kernel,
    needs: parseNeeds(`// needs: ${values.needs ?? (values.kernel === "host" ? "" : usual)}`),
    purposes: values.for.flatMap((purpose) => ["--for", purpose]),
    onlyPrepares: values.prepare,
    isPinned: values.cpu !== "any",
    shares: values.share.map((directory) => Deno.realPathSync(directory)),
    cpus: values.cpu === undefined || values.cpu === "any"
      ? availableCpus()
      : [natural("--cpu", values.cpu)],
    memoryMiB: natural("--memory", values.memory),
    tap: values.tap,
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
    stderr: "inherit",
  }).output();
  if (!success) Deno.exit(125);
  return new TextDecoder().decode(stdout).trim();
}

/** Why a command with these needs cannot run in this kernel. */
async function hostObstacle(
  needs: Needs,
  purposes: readonly string[],
): Promise<string | undefined> {
  const unprivileged = "this process is not root with CAP_SYS_ADMIN and CAP_NET_ADMIN";
  if (needs.root && !isPrivileged()) return unprivileged;
  if (needs.features.length === 0) return undefined;
  if (privileges() === "none") return `${unprivileged}, nor may it use a user namespace`;
  await setup("--for", "host-lab", ...purposes);
  const missing = await missingFeatures(needs.features);
  return missing.length === 0 ? undefined : `this kernel lacks ${missing.join(", ")}`;
}

/** Decides before any long step. @throws {Error} if neither kernel will do */
async function useGuest(
  kernel: string,
  needs: Needs,
  purposes: readonly string[],
): Promise<boolean> {
  if (kernel === "guest") return true;
  const ofHost = await hostObstacle(needs, purposes);
  if (ofHost === undefined) return false;
  if (kernel === "host") throw new Error(`cannot run here: ${ofHost}`);
  const ofGuest = await setup("--guest-obstacle");
  if (ofGuest !== "") throw new Error(`${ofHost}, and no guest can run: ${ofGuest}`);
  return true;
}

/** The repository and the caches, where the guest's own /tmp, /run or /dev/shm would hide them. */
function hiddenDirectories(): string[] {
  const { AGENT_CACHE, AGENT_DIST, DENO_DIR, XDG_CACHE_HOME, HOME } = Deno.env.toObject();
  return [root, XDG_CACHE_HOME ?? `${HOME}/.cache`, AGENT_CACHE, AGENT_DIST, DENO_DIR]
    .flatMap((path) => path !== undefined && existsSync(path) ? Deno.realPathSync(path) : [])
    .filter((path) => /^\/(tmp|run|dev\/shm)\//.test(path));
}

async function run(): Promise<number> {
  const options = parse(Deno.args);
  if (options === undefined) {
    console.log(usage);
    return 0;
  }
  const inGuest = await useGuest(options.kernel, options.needs, options.purposes);
  const memory = inGuest ? memoryDirectory(options.memoryMiB) : "";
  await setup(...options.purposes, ...inGuest ? ["--for", "guest-lab"] : []);
  const hasWireGuard = options.needs.features.includes("wireguard");
  const modules = inGuest
    ? await setup(hasWireGuard ? "--guest-wireguard" : "--guest-modules")
    : "";
  if (options.onlyPrepares) return 0;
  const library = inGuest ? await setup("--guest-library") : "";
  // The first CPU is the last choice, because it serves most interrupts.
  using claim = inGuest || options.isPinned ? claimCpu(options.cpus) : undefined;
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
      cpu: claim?.cpu ?? 0,
      library,
      modules,
      cwd,
      env: Deno.env.toObject(),
      memory,
      hidden: hiddenDirectories(),
      shares: [...new Set([...cwd === "/" ? [] : [cwd], ...options.shares])],
    });
    end = () => guest.end();
    status = guest.status();
    close = () => guest.close();
  } else {
    const child = new Child(options.command, {
      cpu: claim?.cpu,
      apart: options.needs.features.length > 0 && !isPrivileged() ? "machine" : "processes",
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
