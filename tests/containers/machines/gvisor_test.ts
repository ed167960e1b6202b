// needs: root by-name
// uses: sandboxes qemu-guest
/** Runs `gvisor_guest.ts` in QEMU. Debian 12's gVisor refuses recent kernels, and hangs in User Mode Linux. */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { runOnStockKernel, setup } from "../../../scripts/guests/stock_machine.ts";
import { ROOT } from "../../lab/cluster/examples.ts";
import { PAGE } from "./scene.ts";

Deno.test("the real gVisor joins a network on Linux 5.10, in the version that the manual names", async () => {
  const runsc = `${await setup("--sandboxes")}/usr/bin/runsc`;
  const { stdout } = await new Deno.Command(runsc, { args: ["--version"] }).output();
  const [, version] = /~(\d+)/.exec(new TextDecoder().decode(stdout));
  assert(Deno.readTextFileSync(ROOT + PAGE).includes(`gVisor ${version} on Linux 5.10`));
  const work = Deno.makeTempDirSync({ dir: "/var/tmp" });
  const { status } = await runOnStockKernel({
    kernel: "oldest",
    work,
    entry: fileURLToPath(new URL("./gvisor_guest.ts", import.meta.url)),
    denoArguments: [
      "test",
      "--allow-all",
      "--no-check",
      "--junit-path=/run/report",
      "/opt/main.js",
    ],
    files: { runsc },
    skipsIdleTime: true,
  }).finally(() => Deno.removeSync(work, { recursive: true }));
  assert.equal(status, 0, "the guest's steps are in its output");
});
