// needs: root by-name
// uses: strace
import assert from "node:assert/strict";
import { missingFeatures } from "../../scripts/guests/kernel_probe.ts";
import { run } from "../../scripts/packing/commands.ts";
import { AGENT, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";
import { demoUnder, WITHOUT_CAPABILITIES, WITHOUT_NAMESPACES } from "./unprivileged.ts";

Deno.test("the demo passes without privileges, and encrypts or says why not", async () => {
  const said = await demoUnder(WITHOUT_CAPABILITIES);
  const hasEsp = (await missingFeatures(["esp"])).length === 0;
  assert.match(said, /host2# agent join [^]*host1# curl .*\/v1\/networks/);
  assert.match(said, hasEsp ? /ok +the message left as ESP/ : /no ESP.\n.*demo --encrypted/);
});

Deno.test("a script says in one sentence what the machine lacks", async () => {
  // A process that is traced cannot have a second tracer.
  const withoutPtrace = ["strace", "-f", "--seccomp-bpf", "-e", "ptrace", "-o", "/dev/null"];
  const cases = [
    [[...WITHOUT_NAMESPACES, ...withoutPtrace], "demo", /user namespace, and no guest can run/],
    [WITHOUT_CAPABILITIES, "demo --containers", /not root with CAP_SYS_ADMIN/],
    [
      ["setpriv", "--bounding-set", "-net_admin", "--inh-caps", "-all"],
      "bench datapath",
      /CAP_NET_ADMIN/,
    ],
    [["env", "AGENT_CACHE=/dev/null/agent"], "demo", /cannot write to the cache/],
    [["env", "DENO_DIR=/dev/null/deno"], "test", /cannot write to the cache/],
    // This test has no network.
    [["env", `DENO_DIR=${Deno.makeTempDirSync()}`], "test", /could not get .* from npm/],
  ];
  for (const [wrapper, line, cause] of cases) {
    const { code, stdout, stderr } = await run([...wrapper, ...`scripts/${line}`.split(" ")]);
    assert.notEqual(code, 0, line);
    assert.match(stdout + stderr, /^\w+: .*\n$/);
    assert.match(stderr, cause);
  }
});

Deno.test("init and join name a capability that root lacks, and change nothing", () =>
  withHosts(2, async (_lab, [manager, host]) => {
    await manager.must("init");
    const join = [
      "join",
      manager.address,
      "--token",
      (await manager.createToken({ uses: 1 })).token,
    ];
    for (const name of ["net_admin", "net_broadcast", "sys_admin"]) {
      const without = ["setpriv", "--bounding-set", `-${name}`, "--inh-caps", "-all"];
      for (const args of [["init"], join]) {
        const { status, stderr } = await host.lab.output([...without, AGENT, ...args]);
        assert.equal(status, 1);
        assert.match(
          stderr,
          new RegExp(`^agent: Cannot create networks: root lacks CAP_${name.toUpperCase()} here`),
        );
      }
    }
    assert.equal(await host.sh(`ls --ignore='runtime*' ${STATE_DIR}`), "");
    await host.must(...join);
  }));
