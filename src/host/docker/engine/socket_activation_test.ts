import assert from "node:assert/strict";
import { systemClock } from "../../../lib/sys/mod.ts";
import { SocketActivation } from "./socket_activation.ts";

/** As Linux prints it: a listener of systemd, a connection to it, and two other listeners. */
const TABLE = `Num       RefCount Protocol Flags    Type St Inode Path
00000000a1b2c3d4: 00000002 00000000 00010000 0001 01  7001 /run/docker.sock
00000000a1b2c3d5: 00000003 00000000 00000000 0001 03  7002 /run/docker.sock
00000000a1b2c3d6: 00000002 00000000 00010000 0001 01  7003 /run/agent/discovery/shop/docker.sock
00000000a1b2c3d7: 00000002 00000000 00010000 0001 01  7004 /var/run/docker.sock
`;

/** @param open the inodes of the sockets that each process has */
function machine(open, pid = 42, { states = [], table = TABLE } = {}) {
  const proc = Deno.makeTempDirSync();
  Deno.mkdirSync(`${proc}/net`);
  Deno.writeTextFileSync(`${proc}/net/unix`, table);
  if (pid !== null) Deno.writeTextFileSync(`${proc}/docker.pid`, `${pid}`);
  for (const [one, inodes] of Object.entries(open)) {
    Deno.mkdirSync(`${proc}/${one}/fd`, { recursive: true });
    inodes.forEach((inode, fd) => Deno.symlinkSync(`socket:[${inode}]`, `${proc}/${one}/fd/${fd}`));
  }
  const paths = { proc, socket: "/run/docker.sock", pidFile: `${proc}/docker.pid` };
  return {
    proc,
    activation: new SocketActivation({
      ...paths,
      clock: systemClock,
      subState: () => Promise.resolve(states.shift() ?? assert.fail("systemd is asked")),
    }),
    [Symbol.dispose]: () => Deno.removeSync(proc, { recursive: true }),
  };
}

Deno.test("a connection would start dockerd only if systemd listens and dockerd does not", () => {
  const cases = [
    ["dockerd serves systemd's socket", { 1: [7001], 42: [7002, 7001] }, 42, false],
    ["dockerd has bound its own socket", { 1: [7001], 42: [7004] }, 42, false],
    ["dockerd is shutting down", { 1: [7001], 42: [7002] }, 42, true],
    ["dockerd was killed, and has left its PID file", { 1: [7001] }, 42, true],
    ["dockerd has exited", { 1: [7001] }, null, true],
    ["a proxy listens in place of dockerd", { 1: [7003], 42: [], 43: [7001] }, 42, false],
    ["both are in another PID namespace", { 1: [] }, 42, false],
  ];
  for (const [name, open, pid, isArmed] of cases) {
    using one = machine(open, pid);
    assert.equal(one.activation.isArmed(), isArmed, name);
  }
});

Deno.test("a dockerd that closes its listener is noticed at once", () => {
  using one = machine({ 1: [7001], 42: [7001] });
  assert.equal(one.activation.isArmed(), false);
  Deno.removeSync(`${one.proc}/42/fd/0`);
  Deno.symlinkSync("socket:[8000]", `${one.proc}/42/fd/0`);
  assert.equal(one.activation.isArmed(), true);
});

Deno.test("no connection is the first to wait for a dockerd that is starting", async () => {
  const { signal } = new AbortController();
  const shared = { 1: [7001], 42: [7001] };
  const states = ["start", "start", "running"];
  using starting = machine(shared, 42, { states });
  await assert.rejects(starting.activation.untilSafe(AbortSignal.abort()), { name: "AbortError" });
  await Promise.all([1, 2].map(() => starting.activation.untilSafe(signal)));
  assert.deepEqual(states, []);
  await starting.activation.untilSafe(signal);

  using stopped = machine(shared, 42, { states: ["start", "stop-sigterm"] });
  await assert.rejects(stopped.activation.untilSafe(signal), /dockerd is not running/);

  const queued = "00000000a1b2c3d8: 00000003 00000000 00000000 0001 02     0 /run/docker.sock\n";
  using activated = machine(shared, 42, { table: TABLE + queued });
  await activated.activation.untilSafe(signal);

  using withoutSystemd = machine({ 1: [], 42: [7004] });
  await withoutSystemd.activation.untilSafe(signal);
});
