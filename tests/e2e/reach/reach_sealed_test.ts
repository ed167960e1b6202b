// needs: root vxlan esp nft by-name
import assert from "node:assert/strict";
import { IpAddress } from "../../../src/base/mod.ts";
import { Cluster, type ClusterHost, withHosts, type Workload } from "../../lab/cluster/cluster.ts";
import { sasOf } from "../../lab/cluster/encryption.ts";
import {
  ask,
  assertCarriesLarge,
  dropIcmpErrors,
  echo,
  echoAt,
  hold,
  serve,
} from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { TestLab } from "../../lab/hosts.ts";
import { Capture, NEITHER_ESP_NOR_KEYS } from "../../lab/traffic/capture.ts";
import { EchoClient } from "../../lab/traffic/echo_client.ts";
import { MARKER, recordsOf } from "../../lab/traffic/frames.ts";

/** Ports of every host that lead to an echo: of the encrypted network, of the plain one, and of one after the other. */
const [SEALED, PLAIN, CHANGING] = [7000, 7001, 7002];

/** `entry` is on no network. `outside` is not a member. */
interface Scene {
  readonly lab: TestLab;
  readonly target: ClusterHost;
  readonly entry: ClusterHost;
  readonly outside: ClusterHost;
  readonly safe: Workload;
}

Deno.test(
  "a port of every host on an encrypted network",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withHosts(3, async (lab, [target, entry, outside]) => {
      assert(target !== undefined && entry !== undefined && outside !== undefined);
      await Cluster.form([target, entry]);
      await dropIcmpErrors(outside);
      await target.createNetwork("vault", { encrypted: true });
      await target.createNetwork("shop");
      const safe = await target.addWorkload("safe", ["vault"], {
        publish: [...echoAt(SEALED), { mode: "ingress", hostPort: 8080, port: 80 }],
      });
      const web = await target.addWorkload("web", ["shop"], { publish: echoAt(PLAIN) });
      await Promise.all([serve(safe), echo(safe), echo(web)]);
      const scene: Scene = { lab, target, entry, outside, safe };
      const steps: readonly [string, (scene: Scene) => Promise<void>][] = [
        ["passes between hosts only in ESP, with the client's address and at full size", isSealed],
        ["leaves the port of a plain network as it is", staysPlain],
        ["loses no packet while keys rotate, and while agents restart", losesNothing],
        ["is closed without its keys or policies, and is repaired", failsClosed],
        ["takes nothing from a host that still has it as a plain port", refusesPlain],
        ["sends nothing by the plain tunnel for a connection that has its mark", ignoresPlainMark],
        ["leaves nothing after the last such port, or on a host that leaves", ends],
      ];
      for (const [name, test] of steps) if (!await t.step(name, () => test(scene))) break;
    }),
);

function clientOf({ outside, entry }: Scene, port: number): EchoClient {
  return new EchoClient(outside.lab.netns, entry.address, port);
}

/** What the target sends and is sent while `action` runs. */
async function watch(
  { lab, target, outside }: Scene,
  action: () => Promise<void>,
): Promise<Capture> {
  const filter = `ip and host ${target.address} and not tcp port 7443`;
  const capture = await Capture.start({ host: lab.underlay, device: "underlay", filter });
  try {
    await action();
    await outside.sh(`ping -c 1 ${target.address}`);
    await capture.sees(/echo reply/);
  } finally {
    await capture.end();
  }
  return capture;
}

/** Also leaves out the ping that ends a capture. */
const NOT_ESP = `${NEITHER_ESP_NOR_KEYS} and not (icmp and (icmp[0] = 0 or icmp[0] = 8))`;

async function assertOnlyEsp(scene: Scene, action: () => Promise<void>): Promise<Capture> {
  const capture = await watch(scene, action);
  assert.deepEqual(await capture.packets(NOT_ESP), []);
  return capture;
}

async function isSealed(scene: Scene): Promise<void> {
  const { target, entry, outside } = scene;
  using client = clientOf(scene, SEALED);
  const capture = await assertOnlyEsp(scene, async () => {
    await client.getsThrough();
    assert.equal(await ask(outside, entry.address, 8080), `safe sees ${outside.address}`);
    await assertCarriesLarge(outside, entry.address, SEALED);
  });
  assert.ok(!await capture.contains(MARKER));
  assert.notDeepEqual(await capture.packets("esp and greater 1500"), []);
  assert.deepEqual(await capture.packets("ip[6:2] & 0x3fff != 0"), [], "no ESP packet is cut");
  for (const host of [target, entry]) assert.deepEqual(await host.plan(), []);
}

async function staysPlain(scene: Scene): Promise<void> {
  using client = clientOf(scene, PLAIN);
  const capture = await watch(scene, () => client.getsThrough());
  assert.ok(await capture.contains(MARKER));
  assert.deepEqual(await capture.packets("esp"), []);
}

async function losesNothing(scene: Scene): Promise<void> {
  const { target, entry, outside } = scene;
  using client = clientOf(scene, SEALED);
  const finish = await hold(outside, entry.address, SEALED);
  const spis = async () => (await sasOf(entry)).map(({ spi }) => spi);
  const capture = await assertOnlyEsp(scene, async () => {
    const stop = client.keepAsking();
    try {
      await target.must("settings", "set", "key-rotation-interval=5s");
      for (let left = 2; left > 0; left--) {
        const before = await spis();
        await waitFor(
          "the old keys to go",
          async () => (await spis()).every((spi) => !before.includes(spi)),
        );
      }
      await target.must("settings", "set", "key-rotation-interval=default");
      for (const host of [entry, target]) {
        await host.killAgent();
        assert.ok(client.ask());
        await host.restartAgent();
      }
    } finally {
      stop();
    }
    assert.equal(stop().lost, 0);
  });
  const used = (await capture.packets(`esp and src ${entry.address}`)).map((line) =>
    /spi=\w+/.exec(line)?.[0]
  );
  assert.ok(new Set(used).size >= 3, `SPIs on the wire: ${[...new Set(used)]}`);
  await finish();
}

/** Each leaves at least one of the two guards. */
const DAMAGES = [
  ["ip xfrm state flush; nft delete table inet agent_guard", "entry", "target"],
  ["ip xfrm policy flush", "entry", "target"],
  ["ip -n agent_gateway link delete agent_sealed", "entry"],
  ["ip -n agent_gateway rule flush priority 2", "target"],
  ["ip netns exec agent_gateway nft flush ruleset", "entry"],
] as const;

async function failsClosed(scene: Scene): Promise<void> {
  const { entry } = scene;
  using client = clientOf(scene, SEALED);
  await assertOnlyEsp(scene, async () => {
    for (const [damage, ...places] of DAMAGES) {
      for (const host of places.map((place) => scene[place])) {
        await client.getsThrough();
        await host.killAgent();
        await host.sh(damage);
        assert.equal(client.countAnswers(), 0, `${damage} on ${host.name}`);
        await host.restartAgent();
      }
    }
    await client.getsThrough();
    await entry.sh("ip -n agent_gateway link delete agent_sealed");
    await client.getsThrough();
  });
}

async function refusesPlain(scene: Scene): Promise<void> {
  const { target, entry } = scene;
  const publish = echoAt(CHANGING);
  const before = await target.addWorkload("before", ["shop"], { publish });
  await echo(before);
  using client = clientOf(scene, CHANGING);
  await client.getsThrough();
  await entry.killAgent();
  await before.detach();
  const after = await target.addWorkload("after", ["vault"], { publish });
  await echo(after);
  const inside = await Capture.start({
    host: target.lab,
    netns: "agent_gateway",
    device: "any",
    filter: `host ${after.ip}`,
  });
  using fresh = clientOf(scene, CHANGING);
  const capture = await watch(scene, () => {
    assert.equal(client.countAnswers() + fresh.countAnswers(), 0);
    return Promise.resolve();
  });
  assert.equal((await capture.packets(`udp port 19999 and src ${entry.address}`)).length, 10);
  const early = recordsOf(inside.bytes());
  await entry.restartAgent();
  await client.getsThrough();
  assert.notDeepEqual(await inside.stop(), [], "the capture sees what reaches the workload");
  assert.deepEqual(early, []);
  await assertOnlyEsp(scene, () => Promise.resolve(assert.ok(client.ask() && fresh.ask())));
  await after.detach();
}

/** Such a connection is left if an agent ends between a change of its rules and the end of the former flows. */
async function ignoresPlainMark(scene: Scene): Promise<void> {
  const { target, entry } = scene;
  await assertOnlyEsp(scene, async () => {
    for (const [host, peer] of [[entry, target], [target, entry]] as const) {
      using client = clientOf(scene, SEALED);
      await client.getsThrough();
      const mark = IpAddress.parse(peer.address).value;
      // The rule comes before the translation, so it marks only connections that exist.
      const rule = `meta l4proto udp ct status dnat ct mark set ${mark}`;
      const nft = "ip netns exec agent_gateway nft";
      await host.sh(
        `${nft} 'table ip marking { chain first { type filter hook prerouting priority -150; ${rule}; }; }'`,
      );
      assert.equal(client.countAnswers(), 0);
      await host.sh(`${nft} delete table ip marking`);
    }
  });
}

async function ends(scene: Scene): Promise<void> {
  const { target, entry, safe } = scene;
  const kernel = "ip netns; ip xfrm state; ip xfrm policy; nft list ruleset; ss -Hunl";
  await entry.killAgent();
  await entry.must("leave", "--force");
  assert.equal(await entry.sh(kernel), "");
  await target.must("node", "rm", entry.name);
  await entry.must("join", target.address, "--token", (await target.createToken()).token);
  using client = clientOf(scene, SEALED);
  await client.getsThrough();
  await assertOnlyEsp(scene, async () => {
    await safe.detach();
    await waitFor("all of it to go", async () => {
      client.ask(0);
      const left = await entry.sh(
        `${kernel}; ip netns exec agent_gateway sh -c 'ip link; ip rule; nft list ruleset'`,
      );
      assert.doesNotMatch(left, /esp|dir (in|out)|agent_guard|sealed|encrypted|0xf041/);
      return true;
    });
  });
  using plain = clientOf(scene, PLAIN);
  assert.ok(plain.ask());
}
