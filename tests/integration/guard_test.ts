// needs: root netns nft
import assert from "node:assert/strict";
import { Slicer } from "../../src/base/mod.ts";
import { Guard } from "../../src/kernel/ipsec/guard/guard.ts";
import { isGuarded, planGuard, planGuardSweep } from "../../src/kernel/ipsec/guard/plan_guard.ts";
import { formatIpsecOperation, type GuardOperation } from "../../src/kernel/ipsec/operation.ts";
import { systemClock, Watcher } from "../../src/lib/sys/mod.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { TestHost } from "./overlay/overlay_host.ts";
import { run } from "./overlay/overlay_lab.ts";

const NAME = `guarded-${Deno.pid}`;
const sanitized = { sanitizeOps: true, sanitizeResources: true };
const slicer = new Slicer(systemClock);

async function withGuards(test: (open: () => Guard) => Promise<void>): Promise<void> {
  await run(`ip netns add ${NAME}; ip -n ${NAME} link set lo up`);
  await using watcher = new Watcher();
  const namespace = new TestHost(`/run/netns/${NAME}`, NAME, watcher).openHostNamespace();
  const guards: Guard[] = [];
  try {
    await test(() => {
      const host = new TestHost(`/run/netns/${NAME}`, NAME, watcher);
      const guard = new Guard(host, namespace, () => true, () => {});
      guards.push(guard);
      return guard;
    });
  } finally {
    for (const guard of guards) guard.close();
    namespace.close();
    await run(`ip netns delete ${NAME}`);
  }
}

const text = (operations: readonly GuardOperation[]) => operations.map(formatIpsecOperation);
async function apply(guard: Guard, operations: readonly GuardOperation[]): Promise<void> {
  for (const operation of operations) assert.equal(await guard.apply(operation, slicer), null);
}

const nft = (command: string) => run(`ip netns exec ${NAME} nft ${command}`);

Deno.test(
  "the next agent adopts the guard, and each counter lives as long as its port",
  sanitized,
  () =>
    withGuards(async (open) => {
      const first = open();
      assert(!first.look(), "there is none, as expected");
      assert.deepEqual(text(planGuard(first.state, [20_001])), [
        "nft table inet agent_guard for ports 20001",
      ]);
      await apply(first, planGuard(first.state, [20_001]));
      await run(`ip netns exec ${NAME} bash -c 'echo >/dev/udp/127.0.0.1/20001' || true`);
      assert.deepEqual(first.readOffered(), new Map([[20_001, 1n]]));
      first.close();

      const next = open();
      next.look();
      assert(isGuarded(next.state, 20_001) && !isGuarded(next.state, 20_002));
      assert.deepEqual([
        ...planGuard(next.state, [20_001]),
        ...planGuardSweep(next.state, [20_001]),
      ], []);
      await apply(next, planGuard(next.state, [20_002]));
      assert.deepEqual(next.readOffered(), new Map([[20_001, 1n], [20_002, 0n]]));
      assert.deepEqual(text(planGuardSweep(next.state, [20_001])), [
        "nft table inet agent_guard for ports 20001",
      ]);
      await apply(next, planGuardSweep(next.state, [20_001]));
      assert.deepEqual(next.readOffered(), new Map([[20_001, 1n]]));
      assert(!next.hasWork, "it ignores its own changes");
      assert.deepEqual(text(planGuardSweep(next.state, [])), ["nft delete table inet agent_guard"]);
      await apply(next, planGuardSweep(next.state, []));
      assert.equal(await nft("list ruleset"), "");
      assert.deepEqual(planGuardSweep(next.state, []), []);
    }),
);

Deno.test(
  "changes of the guard by nft are noticed and repaired",
  sanitized,
  () =>
    withGuards(async (open) => {
      const guard = open();
      guard.look();
      await apply(guard, planGuard(guard.state, [20_001]));
      const right = await nft("list ruleset");
      for (
        const change of [
          "flush ruleset",
          "insert rule inet agent_guard egress accept",
          "flush chain inet agent_guard ingress",
          "delete element inet agent_guard ingress '{ 20001 }'",
          "delete element inet agent_guard egress '{ 20001 }'",
          "delete element inet agent_guard quoted '{ 20001 }'",
        ]
      ) {
        await nft(change);
        await waitFor(`a notification of: ${change}`, () => guard.hasWork);
        assert(guard.look(), change);
        assert(!isGuarded(guard.state, 20_001), change);
        await apply(guard, planGuard(guard.state, [20_001]));
        assert.equal(await nft("list ruleset"), right);
      }
      // Users save their ruleset and load it at the next boot. Our table must not make that fail.
      const saved = await Deno.makeTempFile();
      await Deno.writeTextFile(saved, `flush ruleset\n${right}`);
      await nft(`-f ${saved}`);
      await Deno.remove(saved);
      await nft("add table inet other");
      await nft("delete table inet agent_guard");
      await waitFor("a notification", () => guard.hasWork);
    }),
);

Deno.test(
  "packets of the guarded port and ICMP errors about them are dropped, for IPv4 and IPv6",
  sanitized,
  () =>
    withGuards(async (open) => {
      const peer = `${NAME}-peer`;
      await run(`ip netns add ${peer}
      ip link add eth0 netns ${NAME} type veth peer name eth0 netns ${peer}
      ip -n ${NAME} address add 192.0.2.1/24 dev eth0
      ip -n ${peer} address add 192.0.2.2/24 dev eth0
      ip -n ${NAME} address add 2001:db8::1/64 dev eth0 nodad
      ip -n ${peer} address add 2001:db8::2/64 dev eth0 nodad
      ip -n ${NAME} link set eth0 up; ip -n ${peer} link set eth0 up`);
      const send = (from: string, to: string, port: number) =>
        run(`ip netns exec ${from} bash -c 'echo >/dev/udp/${to}/${port}' || true`);
      try {
        const guard = open();
        guard.look();
        await apply(guard, planGuard(guard.state, [20_001]));
        const dropped = async (side: string) =>
          Number(/counter packets (\d+)/.exec(await nft(`list set inet agent_guard ${side}`))?.[1]);
        for (const [own, other] of [["192.0.2.1", "192.0.2.2"], ["2001:db8::1", "2001:db8::2"]]) {
          const before = [await dropped("egress"), await dropped("ingress")];
          for (const port of [20_001, 20_002]) {
            await send(NAME, other ?? "", port);
            await send(peer, own ?? "", port);
          }
          await waitFor("one dropped packet in each direction", async () =>
            await dropped("egress") - (before[0] ?? 0) === 1 &&
            await dropped("ingress") - (before[1] ?? 0) === 1);
          // A firewall that answers before the guard sees the packet. The error quotes it.
          await nft(
            "'table inet firewall { chain in { type filter hook prerouting priority 0; " +
              "meta l4proto udp reject with icmpx port-unreachable; }; }'",
          );
          for (const port of [20_001, 20_002]) {
            await send(peer, own ?? "", port);
          }
          const errors = own === "192.0.2.1" ? 1 : 2;
          await waitFor("the dropped error", async () =>
            await dropped("quoted") === errors);
          await nft("delete table inet firewall");
        }
      } finally {
        await run(`ip netns delete ${peer}`);
      }
    }),
);
