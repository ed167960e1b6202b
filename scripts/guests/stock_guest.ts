/**
 * Runs tests on one of Debian's kernels, in QEMU. The guest has no network. Its exit status is that of `deno test`.
 *
 * Usage: stock_guest.ts KERNEL TESTS.ts REPORT.xml [OPTION OF deno test]...
 *
 * The variable `AGENT` can name a different program than the one in `dist`.
 *
 * @module
 */
import assert from "node:assert/strict";
import { dirname } from "node:path";
import { mustRun, root } from "../packing/commands.ts";
import { architectureOf, stockKernels } from "./stock_kernels.ts";

const MACHINES = {
  x86_64: { qemu: ["-M", "q35", "-cpu", "Westmere"], console: "ttyS0", program: "agent" },
  aarch64: {
    qemu: ["-M", "virt", "-cpu", "cortex-a72"],
    console: "ttyAMA0",
    program: "agent-aarch64",
  },
} as const;

/** Maximum size of the report. */
const REPORT_BYTES = 4 << 20;

async function setup(...args: readonly string[]): Promise<string> {
  return (await mustRun([`${root}/scripts/setup`, ...args])).trim();
}

const [name, tests = "", report = "", ...options] = Deno.args;
const kernel = stockKernels.find((one) => one === name);
assert(kernel !== undefined, `the kernel is one of ${stockKernels.join(", ")}`);
const architecture = architectureOf(kernel);
const machine = MACHINES[architecture];
const files = await setup("--stock-kernel", kernel);
const work = Deno.makeTempDirSync({ dir: dirname(report) });

// One file of JavaScript, because translating the tests would take the guest minutes.
const disk = `${work}/opt`;
Deno.mkdirSync(disk);
await mustRun([
  ...[Deno.execPath(), "bundle", "--quiet", `--config=${root}/deno.json`],
  ...["--platform=deno", `--output=${disk}/tests.js`, tests],
]);
Deno.copyFileSync(`${root}/scripts/guests/stock_init.sh`, `${disk}/init`);
Deno.copyFileSync(await setup("--runtime", architecture), `${disk}/deno`);
Deno.copyFileSync(Deno.env.get("AGENT") ?? `${root}/dist/${machine.program}`, `${disk}/agent`);
Deno.writeTextFileSync(`${disk}/options`, options.map((option) => `${option}\n`).join(""));
await mustRun(["mke2fs", "-q", "-t", "ext4", "-b", "4096", "-d", disk, `${work}/opt.img`, "400M"]);
Deno.writeFileSync(`${work}/report.img`, new Uint8Array(REPORT_BYTES));

const drives = [
  `${await setup("--stock-root", architecture)},snapshot=on`,
  `${files}/modules.img,readonly=on`,
  `${work}/opt.img,readonly=on`,
  `${work}/report.img`,
];
await new Deno.Command(`qemu-system-${architecture}`, {
  args: [
    ...machine.qemu,
    // The guest's clock counts its instructions, so that emulation and a busy machine trip no time-out.
    ...["-accel", "tcg,tb-size=1024", "-icount", "shift=0", "-smp", "1", "-m", "3G"],
    ...["-nodefaults", "-nic", "none", "-display", "none", "-serial", "stdio", "-no-reboot"],
    ...["-kernel", `${files}/vmlinuz`, "-initrd", `${files}/initrd`, "-device", "virtio-rng-pci"],
    // With fixed addresses, QEMU translates each program once.
    ...["-append", `console=${machine.console} quiet panic=-1 mitigations=off norandmaps`],
    ...drives.flatMap((drive) => ["-drive", `file=${drive},format=raw,if=virtio`]),
  ],
  stdin: "null",
}).spawn().status;

const written = Deno.readTextFileSync(`${work}/report.img`).replaceAll("\0", "");
Deno.removeSync(work, { recursive: true });
const [, status, xml = ""] = /^(\d+)\n(.*)$/s.exec(written) ?? [];
assert(status !== undefined, "the guest has ended without a report");
Deno.writeTextFileSync(report, xml);
Deno.exit(Number(status));
