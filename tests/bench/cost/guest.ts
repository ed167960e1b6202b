/**
 * The guest of `bench cost`, seen from outside.
 *
 * @module
 */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import type { StockKernel } from "../../../scripts/guests/stock_kernels.ts";
import { runOnStockKernel, setup } from "../../../scripts/guests/stock_machine.ts";
import { mustRun } from "../../../scripts/packing/commands.ts";

/** With these features the kernel copies by `rep movsb`, which would count as one instruction for each byte. */
const CPU = "max,-erms,-fsrm,-fsrs,-fzrm,-la57";
const WITHOUT_AES = ",-aes,-vaes,-pclmulqdq";

const here = (name: string): string => fileURLToPath(new URL(name, import.meta.url));

/** The kernel that the option `--kernel` names. */
export function kernelNamed(name: string): StockKernel {
  // The veth of older kernels has no GRO.
  const known = ["stable", "newest"] as const;
  return known.find((one) => one === name) ?? assert.fail(`--kernel is one of ${known.join(", ")}`);
}

/** Runs a file of this folder in a guest, and returns the JSON of its report. */
export async function inGuest<Report>(
  file: string,
  { kernel, hasAes }: { readonly kernel: StockKernel; readonly hasAes: boolean },
): Promise<Report> {
  await setup("--for", "kernels", "--for", "gcc:gcc");
  // Older versions emulate AES slowly.
  const qemu = await setup("--newest", "qemu-system-x86");
  const libraries = `${qemu}/usr/lib/x86_64-linux-gnu`;
  Deno.env.set("QEMU_MODULE_DIR", `${libraries}/qemu`);
  const nebula = `${await setup("--newest", "nebula")}/usr/bin/nebula`;
  const work = Deno.makeTempDirSync({ dir: "/var/tmp" });
  try {
    await mustRun(["gcc", "-O2", "-o", `${work}/meter`, here("meter.c")]);
    const { status, report } = await runOnStockKernel({
      ...{ kernel, work, entry: here(file), skipsIdleTime: true },
      denoArguments: ["run", "--allow-all", "/opt/main.js"],
      files: {
        meter: `${work}/meter`,
        wg: await setup("--program", "wireguard-tools", "usr/bin/wg"),
        nebula,
        "nebula-cert": `${nebula}-cert`,
      },
      qemu: [
        ...[`${libraries}/ld-linux-x86-64.so.2`, "--library-path", libraries],
        ...[`${qemu}/usr/bin/qemu-system-x86_64`, "-L", `${qemu}/usr/share/qemu`],
        ...["-L", `${qemu}/usr/share/seabios`],
      ],
      cpu: hasAes ? CPU : CPU + WITHOUT_AES,
    });
    assert.equal(status, 0, "the guest's program has failed");
    return JSON.parse(report);
  } finally {
    Deno.removeSync(work, { recursive: true });
  }
}
