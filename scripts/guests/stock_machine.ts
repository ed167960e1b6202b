/**
 * A machine in QEMU that boots one of Debian's kernels, and runs one program of Deno. It has no network.
 *
 * @module
 */
import assert from "node:assert/strict";
import { mustRun, root } from "../packing/commands.ts";
import { architectureOf, type StockKernel } from "./stock_kernels.ts";

const MACHINES = {
  x86_64: { qemu: ["-M", "q35"], cpu: "Westmere", console: "ttyS0", program: "agent" },
  aarch64: {
    qemu: ["-M", "virt"],
    cpu: "cortex-a72",
    console: "ttyAMA0",
    program: "agent-aarch64",
  },
} as const;

/** Maximum size of the report. */
const REPORT_BYTES = 4 << 20;

/** The file of the guest that {@linkcode runOnStockKernel} returns. `stock_init.sh` names it, too. */
export const GUEST_REPORT = "/run/report";

export interface StockRun {
  readonly kernel: StockKernel;
  /** An empty directory. */
  readonly work: string;
  /** The source file that becomes `/opt/main.js`. */
  readonly entry: string;
  /** The arguments of Deno. */
  readonly denoArguments: readonly string[];
  /** More files for `/opt`, by their names there. */
  readonly files?: Readonly<Record<string, string>>;
  /** The command of an emulator, in place of this machine's. */
  readonly qemu?: readonly string[];
  readonly cpu?: string;
  /** Whether the guest's clock jumps over the time in which it is idle. */
  readonly skipsIdleTime?: boolean;
}

/** Runs scripts/setup; returns what it prints. */
export async function setup(...args: readonly string[]): Promise<string> {
  return (await mustRun([`${root}/scripts/setup`, ...args])).trim();
}

/** The guest writes to this process's output. The variable `AGENT` can name a different program than the one in `dist`. */
export async function runOnStockKernel(
  run: StockRun,
): Promise<{ readonly status: number; readonly report: string }> {
  const { kernel, work } = run;
  const architecture = architectureOf(kernel);
  const machine = MACHINES[architecture];
  // The Cortex-A72 of a Raspberry Pi 4 does not support 16 KiB pages. A Pi 5 has the A76.
  const cpu = run.cpu ?? (kernel === "arm-16k" ? "cortex-a76" : machine.cpu);
  const files = await setup("--stock-kernel", kernel);
  await makeProgramDisk(run, `${work}/opt.img`);
  Deno.writeFileSync(`${work}/report.img`, new Uint8Array(REPORT_BYTES));
  const drives = [
    `${await setup("--stock-root", architecture)},snapshot=on`,
    `${files}/modules.img,readonly=on`,
    `${work}/opt.img,readonly=on`,
    `${work}/report.img`,
  ];
  const [qemu = `qemu-system-${architecture}`, ...first] = run.qemu ?? [];
  await new Deno.Command(qemu, {
    args: [
      ...[...first, ...machine.qemu, "-cpu", cpu, "-smp", "1", "-m", "3G"],
      // The guest's clock counts its instructions, so that emulation and a busy machine trip no time-out.
      ...[
        "-accel",
        "tcg,tb-size=1024",
        "-icount",
        `shift=0${run.skipsIdleTime ? ",sleep=off" : ""}`,
      ],
      ...["-nodefaults", "-nic", "none", "-display", "none", "-serial", "stdio", "-no-reboot"],
      ...["-kernel", `${files}/vmlinuz`, "-initrd", `${files}/initrd`, "-device", "virtio-rng-pci"],
      // With fixed addresses, QEMU translates each program once.
      ...["-append", `console=${machine.console} quiet panic=-1 mitigations=off norandmaps`],
      ...drives.flatMap((drive) => ["-drive", `file=${drive},format=raw,if=virtio`]),
    ],
    stdin: "null",
  }).spawn().status;
  const written = Deno.readTextFileSync(`${work}/report.img`).replaceAll("\0", "");
  const [, status, report = ""] = /^(\d+)\n(.*)$/s.exec(written) ?? [];
  assert(status !== undefined, "the guest has ended without a report");
  return { status: Number(status), report };
}

async function makeProgramDisk(run: StockRun, image: string): Promise<void> {
  const architecture = architectureOf(run.kernel);
  const disk = `${run.work}/opt`;
  Deno.mkdirSync(disk);
  // One file of JavaScript, because translating the source would take the guest minutes.
  await mustRun([
    ...[Deno.execPath(), "bundle", "--quiet", `--config=${root}/deno.json`],
    ...["--platform=deno", `--output=${disk}/main.js`, run.entry],
  ]);
  const files = {
    init: `${root}/scripts/guests/stock_init.sh`,
    deno: await setup("--runtime", architecture),
    agent: Deno.env.get("AGENT") ?? `${root}/dist/${MACHINES[architecture].program}`,
    ...run.files,
  };
  for (const [name, path] of Object.entries(files)) Deno.copyFileSync(path, `${disk}/${name}`);
  Deno.writeTextFileSync(`${disk}/arguments`, run.denoArguments.map((one) => `${one}\n`).join(""));
  await mustRun(["mke2fs", "-q", "-t", "ext4", "-b", "4096", "-d", disk, image, "400M"]);
}
