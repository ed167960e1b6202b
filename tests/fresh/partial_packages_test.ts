// needs: root
/** A kill reaches these states of dpkg only by chance, so this test writes them into its database. */
import assert from "node:assert/strict";
import { BareDebian } from "./bare_debian.ts";

const SETUP = "scripts/setup --for jq:jq";

Deno.test("setup handles an unfinished installation", async (t) => {
  using machine = await BareDebian.make("bookworm", "partial");
  const mustRun = async (line) => {
    const { status, stdout } = await machine.run(`set -e; PATH=$PATH:/usr/sbin; ${line}`);
    assert.equal(status, 0, stdout);
    return stdout;
  };
  await mustRun(SETUP);
  for (const state of ["half-installed", "unpacked"]) {
    await t.step(`it repairs a package that is ${state} and lacks its library`, async () => {
      await mustRun(`
        dpkg --purge --force-depends libjq1
        sed -i '/^Package: jq$/{n;s/ok installed/reinstreq ${state}/}' /var/lib/dpkg/status
        : >/usr/bin/jq
        touch ~/.cache/agent/unfinished-packages`);
      await mustRun(SETUP);
      assert.equal(await mustRun("dpkg --audit; jq -n 1+1"), "2\n");
    });
  }
  await t.step("it waits for another setup that is still installing", async () => {
    // A hook pauses the first setup until the second has printed a line or exited.
    const output = await mustRun(`
      dpkg --purge jq
      mkfifo /tmp/paused /tmp/resume
      hook=/etc/apt/apt.conf.d/pause
      echo "DPkg::Pre-Invoke { \\"rm $hook; echo >/tmp/paused; cat /tmp/resume\\"; };" >$hook
      ${SETUP} &
      timeout 120 cat /tmp/paused
      { ${SETUP} 2>&1 && jq -n 1+1; } | { read -r line || true; echo "$line"; echo >/tmp/resume; cat; }
      wait $!`);
    assert.doesNotMatch(output, /interrupted/);
    assert.match(output, /waiting for another setup.*^2$/ms);
  });
});
