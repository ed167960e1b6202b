// needs: root vxlan
/** What Deno does on its own. Every new pin in `scripts/packing/runtimes.txt` must pass this test. */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { AGENT, RUN_DIR, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

const SIGNALS_MODULE = fileURLToPath(
  new URL("../../src/lib/sys/processes/signals.ts", import.meta.url),
);
const [SIGHUP, SIGINT, SIGUSR1, SIGTERM] = [1, 2, 10, 15];
/** Handlers that start nothing: SIGILL, SIGBUS and SIGSEGV report crashes, and SIGCHLD reaps children. */
const HARMLESS = [4, 7, 11, 17];

Deno.test("the runtime opens nothing by itself, and follows symbolic links", (t) =>
  withHosts(2, async (_lab, [host, linked]) => {
    await host.must("init");
    await host.createNetwork("shop");
    // These wait for input, and outlive Deno's grace period while the other steps run.
    await host.sh("mkfifo /run/input");
    for (const [name, line] of Object.entries(WAITING)) {
      host.start(["sh", "-c", `echo $$ >/run/${name}.pid; ${line} <>/run/input`], {
        output: "null",
      });
    }
    await t.step(
      "state behind links survives a recovery and a restore",
      () => followsLinks(linked),
    );
    await t.step("a workload inherits the caller's signals", () => passesSignalsOn(host));
    await t.step(
      "a debugger from before the program's first line is closed",
      () => closesEarlyDebugger(linked),
    );
    await t.step(
      "SIGUSR1 opens no port, and no other signal is caught",
      () => ignoresSigusr1(host),
    );
    await t.step(
      "the agent survives SIGHUP, and stops cleanly on SIGTERM",
      () => survivesHangup(host),
    );
    await t.step({
      name: "the runtime's variables and files have no effect",
      // docs/develop/releases.md lists this difference.
      ignore: Deno.env.get("AGENT_FORM") === "compiled",
      fn: () => ignoresSettings(host),
    });
  }));

const WAITING = {
  command: `exec ${AGENT} events --follow`,
  plugin:
    `CNI_COMMAND=ADD exec ${AGENT} cni-plugin --state-dir ${STATE_DIR} --run-dir ${RUN_DIR} --`,
};

/** The standard signals in one of the masks of proc_pid_status(5). */
function signalsOf(host, pid, field) {
  const status = Deno.readTextFileSync(host.lab.path(`/proc/${pid}/status`));
  const mask = BigInt(`0x${new RegExp(`^${field}:\\s+(\\w+)`, "m").exec(status)[1]}`);
  return Array.from({ length: 31 }, (_, bit) => bit + 1).filter((signal) =>
    mask >> BigInt(signal - 1) & 1n
  );
}

async function ignoresSigusr1(host) {
  const listeners = () => host.sh("ss -Hltn | awk '{ print $4 }' | sort");
  const before = await listeners();
  const expected = [[host.agentPid(), [SIGINT, SIGTERM]]];
  for (const name in WAITING) expected.push([Number(await host.sh(`cat /run/${name}.pid`)), []]);
  for (const [pid, caught] of expected) {
    await host.sh(`kill -USR1 ${pid}`);
    // The kernel discards an ignored signal, so no port can open later, either.
    assert(signalsOf(host, pid, "SigIgn").includes(SIGUSR1));
    assert.deepEqual(
      signalsOf(host, pid, "SigCgt").filter((one) => !HARMLESS.includes(one)),
      caught,
    );
  }
  assert.equal(await listeners(), before);
}

async function closesEarlyDebugger(host) {
  Deno.writeTextFileSync(
    host.lab.path("/run/slow_start.js"),
    `import { claimSignals } from "${SIGNALS_MODULE}";
    const listens = () => / 0A /.test(Deno.readTextFileSync("/proc/net/tcp"));
    const tick = () => new Promise((resolve) => setTimeout(resolve, 20));
    for (; !listens(); await tick()) Deno.kill(Deno.pid, "SIGUSR1");
    claimSignals();
    while (listens()) await tick();`,
  );
  assert.equal(await host.sh("ss -Hltn"), "");
  await host.sh(`trap '' USR1; DENO_DIR=/run/deno DENO_NO_UPDATE_CHECK=1 \\
    timeout 30 ${Deno.execPath()} run -A --no-config /run/slow_start.js`);
}

async function survivesHangup(host) {
  const pid = host.agentPid();
  assert(signalsOf(host, pid, "SigIgn").includes(SIGHUP));
  await host.sh(`kill -HUP ${pid}`);
  await host.ready();
  await host.killAgent("TERM");
  await waitFor("a clean stop", () => host.log(20).includes("The agent stops"));
}

async function passesSignalsOn(host) {
  // Only the last digits, because the C library keeps signals 32 and 33 for itself.
  const masks = "grep -E 'SigIgn|SigBlk' /proc/self/status | cut -c 18-";
  for (const caller of ["true", "trap '' HUP INT USR1 TERM"]) {
    assert.equal(
      await host.sh(`${caller}; ${AGENT} exec shop ${masks}`),
      await host.sh(`${caller}; ${masks}`),
    );
  }
}

async function ignoresSettings(host) {
  await host.sh(`mkdir /run/home; cd /run/home; echo 'console.log("loaded")' >preload.cjs
    for file in deno.json deno.jsonc deno.lock package.json tsconfig.json; do echo broken >$file; done
    echo registry=broken >.npmrc; echo DENO_V8_FLAGS=--help >.env`);
  const before = await host.sh("ls -A /run/home");
  const variables = [
    "HOME=/run/home",
    "COMPLETE=bash",
    "DENO_AUDIT_PERMISSIONS=audit",
    "DENO_COVERAGE_DIR=coverage",
    "DENO_DIR=cache",
    "DENO_LOG=debug",
    "DENO_PERMISSION_BROKER_PATH=/run/home/broker",
    "DENO_UNSTABLE_CONTROL_SOCK=unix:/run/home/control",
    "DENO_V8_FLAGS=--help",
    "JSR_URL=broken",
    "NODE_OPTIONS='--require ./preload.cjs --inspect-wait'",
    "RUST_LOG=trace",
    "TOKIO_WORKER_THREADS=0",
  ];
  assert.equal(
    await host.sh(`cd /run/home; ${variables.join(" ")} timeout 30 ${AGENT} --version 2>&1`),
    await host.must("--version"),
  );
  assert.equal(await host.sh("ls -A /run/home"), before);
  // The program itself still finds the caller's home.
  await host.sh("install -D /dev/null /run/home/.config/agent/mine/login.json");
  const list = (home) =>
    host.sh(`env ${home} XDG_CONFIG_HOME= AGENT_CLUSTER=other ${AGENT} node ls 2>&1 || true`);
  assert.match(await list("HOME=/run/home"), /one of mine/);
  assert.match(await list("-u HOME"), /Set HOME/);
}

async function followsLinks(host) {
  const state = ["--state-dir", "/run/state"];
  const stop = () => host.sh("kill $(cat /run/state/lock) && flock /run/state/lock true");
  const moveBehindLink = (name) =>
    host.sh(`mv /run/state/${name} /run/ssd/ && ln -s /run/ssd/${name} /run/state/${name}`);
  const networks = async () => (await host.list("networks")).map(({ name }) => name);
  // The linked runtime is already unpacked.
  await host.sh(`set -e; cd /run; mkdir -m 700 data data/agent sockets ssd
    ln -s /run/data parent; ln -s parent/agent state; ln -sT sockets ${RUN_DIR}
    ln -s /var/lib/agent/runtime state/runtime`);
  await host.must("init", ...state);
  await host.createNetwork("kept");
  const key = (await host.must("backup", "/run/parent/backup")).trim();

  await stop();
  for (const name of ["store", "attachments.db"]) await moveBehindLink(name);
  await host.must("init", "--recover", ...state);
  assert.deepEqual(await networks(), ["kept"]);
  // The replaced store has left no secrets.
  await host.sh("rmdir /run/ssd/store");

  await stop();
  await moveBehindLink("store");
  await host.must("leave", "--force", ...state);
  await host.sh(
    `rmdir /run/ssd/store && test -L /run/state -a -L /run/state/runtime -a -L ${RUN_DIR}`,
  );

  await host.sh(
    `AGENT_RECOVERY_KEY=${key} ${AGENT} init --restore /run/parent/backup ${state.join(" ")}`,
  );
  assert.deepEqual(await networks(), ["kept"]);
  await stop();
}
