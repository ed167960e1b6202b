/**
 * Runs tests on one of Debian's kernels, in QEMU. Its exit status is that of `deno test`.
 *
 * Usage: stock_guest.ts KERNEL TESTS.ts REPORT.xml [OPTION OF deno test]...
 *
 * @module
 */
import assert from "node:assert/strict";
import { dirname } from "node:path";
import { stockKernels } from "./stock_kernels.ts";
import { GUEST_REPORT, runOnStockKernel } from "./stock_machine.ts";

const [name, entry = "", output = "", ...options] = Deno.args;
const kernel = stockKernels.find((one) => one === name);
assert(kernel !== undefined, `the kernel is one of ${stockKernels.join(", ")}`);
const work = Deno.makeTempDirSync({ dir: dirname(output) });
const test = [
  "test",
  "--allow-all",
  "--no-check",
  `--junit-path=${GUEST_REPORT}`,
  ...options,
  "/opt/main.js",
];
const { status, report } = await runOnStockKernel({ kernel, work, entry, denoArguments: test })
  .finally(() => Deno.removeSync(work, { recursive: true }));
Deno.writeTextFileSync(output, report);
Deno.exit(status);
