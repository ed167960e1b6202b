// needs: root
/** A kill reaches these states of dpkg only by chance, so this test writes them into its database. */
import assert from "node:assert/strict";
import { BareDebian } from "./bare_debian.ts";

const SETUP = "scripts/setup --for jq:jq";

Deno.test("setup repairs a package that dpkg left", async (t) => {
  using machine = await BareDebian.make("bookworm", "partial");
  const mustRun = async (line) => {
    const { status, stdout } = await machine.run(`set -e; PATH=$PATH:/usr/sbin; ${line}`);
    assert.equal(status, 0, stdout);
    return stdout;
  };
  await mustRun(SETUP);
  for (const state of ["half-installed", "unpacked"]) {
    await t.step(`${state}, without its library`, async () => {
      await mustRun(`
        dpkg --purge --force-depends libjq1
        sed -i '/^Package: jq$/{n;s/ok installed/reinstreq ${state}/}' /var/lib/dpkg/status
        : >/usr/bin/jq
        touch ~/.cache/agent/unfinished-packages`);
      await mustRun(SETUP);
      assert.equal(await mustRun("dpkg --audit; jq -n 1+1"), "2\n");
    });
  }
});
