// needs: root netns esp nft by-name
import assert from "node:assert/strict";
import { MortalHost } from "./overlay_kill.ts";
import { id, Lab, type LabEncryption, type LabNetwork, run, until } from "./overlay_lab.ts";
import { Sender, Wire } from "./overlay_wire.ts";

function lifeTest(name: string, hosts: number, test: (lab: Lab) => Promise<void>): void {
  Deno.test({
    name: `overlay, encrypted: ${name}`,
    sanitizeOps: true,
    sanitizeResources: true,
    fn: () => Lab.run(hosts, test),
  });
}

const WEB = { host: 1, number: 2, workload: "web" };
const STORE = { host: 2, number: 4, workload: "store" };
const BANK_ID = id("network bank");

function bank(
  encryption: Partial<LabEncryption> = {},
  endpoints: LabNetwork["endpoints"] = [WEB, STORE],
): LabNetwork {
  return {
    name: "bank",
    mtuBytes: 1416,
    encryption: { slot: 1, epochs: [1], ...encryption },
    endpoints,
  };
}

/** The bank after host 1 has left it. */
function left(epoch: number): LabNetwork {
  return bank({ epochs: [epoch], left: [1] }, [STORE]);
}

async function addWorkloads(lab: Lab, ...names: string[]): Promise<void> {
  for (const name of names) await lab.addWorkload(name);
}

/** Everything of IPsec and the guard on host 1. Subnets stay closed after the host has left their networks. */
function picture(lab: Lab): Promise<string> {
  const name = lab.host(1);
  return run(`ip -n ${name} xfrm state | grep -v seq || true; ip -n ${name} xfrm policy
    ip netns exec ${name} nft list ruleset | sed '/^table ip agent_subnets/,/^}/d'
    ip netns exec ${name} sysctl net.ipv4.conf.lo.disable_policy`);
}

/** Blocks are removed last, after earlier packets were delivered. */
async function untilPicture(lab: Lab, wanted: string): Promise<void> {
  await until("IPsec and the guard are as wanted", async () => await picture(lab) === wanted);
  assert.equal(await picture(lab), wanted);
}

lifeTest(
  "an agent is killed at every step of setting up and removing: nothing leaves in the clear",
  2,
  async (lab) => {
    await addWorkloads(lab, "web", "store");
    const before = await picture(lab);
    const wire = await Wire.tap(lab);
    const sender = new Deno.Command("ip", {
      args: [
        "netns",
        "exec",
        lab.workload("web"),
        "sh",
        "-c",
        "while :; do ping -q -c 20 -i 0.005 -W 1 10.64.0.4 || sleep 0.02; done",
      ],
      stdout: "null",
      stderr: "null",
    }).spawn();
    const mortal = async (network: LabNetwork, steps: number): Promise<boolean> => {
      const host = new MortalHost(`/run/netns/${lab.host(1)}`, `${lab.prefix}-1-`, lab.watcher);
      host.stepsLeft = steps;
      await lab.reconciler(1).close();
      const reconciler = lab.start(1, host);
      reconciler.setDesired(lab.desired(1, [network]));
      await reconciler.settled();
      await reconciler.close();
      return host.dead;
    };
    const settle = async (network: LabNetwork) => {
      lab.start(1);
      await lab.apply([1], [network]);
      assert.deepEqual(await lab.reconciler(1).plan(), []);
    };
    let epoch = 1;
    let reached = 0;
    for (let steps = 0, alive = 0; alive < 2; steps++) {
      await lab.apply([2], [bank({ epochs: [epoch] })]);
      alive = await mortal(bank({ epochs: [epoch] }), steps) ? 0 : 1;
      await settle(bank({ epochs: [epoch] }));
      if (lab.reconciler(1).result.encryption.get(BANK_ID)?.wantsAfter === epoch) {
        epoch++;
        await lab.apply([2, 1], [bank({ epochs: [epoch, epoch - 1] })]);
      }
      if (await lab.reaches("web", "10.64.0.4")) reached++;
      else assert.fail(`not reached after ${steps} steps`);
      alive += await mortal(left(epoch), steps) ? 0 : 1;
      await settle(left(epoch));
      await lab.apply([1], []);
      assert.deepEqual(await lab.reconciler(1).plan(), [], `after ${steps} steps`);
      epoch++;
    }
    await untilPicture(lab, before);
    assert.ok(reached > 20, `${reached}`);
    sender.kill("SIGKILL");
    await sender.status;
    assert.deepEqual(await wire.close(), []);
    const contexts = lab.ring(1).recorded.map(({ context }) => context);
    assert.equal(new Set(contexts).size, contexts.length, "no key twice");
  },
);

lifeTest(
  "packets that SAs have let in before their removal get no answer in the clear",
  2,
  async (lab) => {
    await addWorkloads(lab, "web", "store");
    const wire = await Wire.tap(lab);
    let epoch = 1;
    await lab.apply([1, 2], [bank({ epochs: [epoch] })]);
    assert.ok(await lab.reaches("store", "10.64.0.2"));
    const senders = [0, 1, 2].map(() => new Sender(lab, "store", "10.64.0.2", 0.002));
    for (let time = 0; time < 15; time++) {
      await lab.apply([1], []);
      epoch++;
      await lab.apply([1, 2], [bank({ epochs: [epoch] })]);
      await until("reached again", () => lab.reaches("store", "10.64.0.2"));
    }
    for (const sender of senders) assert.ok((await sender.stop()).sent > 10);
    assert.deepEqual(await wire.close(), []);
  },
);

lifeTest(
  "a host leaves a network and joins it again with the same SAs, and nothing remains at the end",
  2,
  async (lab) => {
    await addWorkloads(lab, "web", "store");
    const before = await picture(lab);
    await lab.apply([1, 2], [bank()]);
    for (let time = 0; time < 3; time++) {
      await lab.apply([1], [left(1)]);
      await lab.apply([2], [left(1)]);
      const policies = await run(`ip -n ${lab.host(1)} xfrm policy`);
      assert.equal(policies.match(/action block/g)?.length, 3);
      assert.doesNotMatch(policies, /tmpl/);
      assert.deepEqual(lab.reconciler(1).result.encryption.get(BANK_ID)?.installed, [1]);
      await lab.apply([1, 2], [bank()]);
      await until("reached again", () => lab.reaches("web", "10.64.0.4"));
    }
    assert.equal(lab.ring(1).recorded.length, 2);
    await lab.apply([1], [left(1)]);
    await lab.apply([1], [left(2)]);
    // Packets that the SAs have let in may still be on their way, although nothing listens any more.
    assert.equal(await run(`ip -n ${lab.host(1)} xfrm state`), "");
    const blocks = await run(`ip -n ${lab.host(1)} xfrm policy`);
    assert.equal(blocks.match(/action block/g)?.length, 3);
    await untilPicture(lab, before);
    await lab.apply([1, 2], [bank({ epochs: [3] })]);
    await lab.reconciler(1).close();
    // This agent has never known of the network.
    assert.deepEqual(await lab.start(1).removeAll(), []);
    assert.equal(await picture(lab), before);
  },
);

lifeTest(
  "a third host joins, ip xfrm monitor listens for ACQUIRE, and foreign objects stay",
  3,
  async (lab) => {
    await addWorkloads(lab, "web", "store", "spare");
    const host = lab.host(1);
    const foreign = `
    ip -n ${host} xfrm state add src 192.0.2.1 dst 192.0.2.9 proto esp spi 0x999 reqid 7 mode transport aead 'rfc4106(gcm(aes))' 0x${
      "11".repeat(36)
    } 128
    ip -n ${host} xfrm policy add src 192.0.2.1/32 dst 192.0.2.9/32 dir out tmpl proto esp reqid 7 mode transport
    ip netns exec ${host} nft 'table inet other { chain out { type filter hook output priority 0; tcp dport 9 drop; }; }'`;
    await run(foreign);
    const before = await picture(lab);
    const monitors = [1, 2, 3].map((number) =>
      new Deno.Command("ip", {
        args: ["-n", lab.host(number), "xfrm", "monitor"],
        stdout: "null",
        stderr: "null",
      }).spawn()
    );
    const wire = await Wire.tap(lab);
    await lab.apply([1, 2], [bank()]);
    assert.ok(await lab.reaches("web", "10.64.0.4"));
    const sender = new Sender(lab, "web", "10.64.0.4");
    const three = bank({}, [WEB, STORE, { host: 3, number: 6, workload: "spare" }]);
    await lab.apply([3, 1, 2], [three]);
    for (
      const [from, to] of [["web", "10.64.0.6"], ["spare", "10.64.0.4"], ["store", "10.64.0.2"]]
    ) {
      assert.ok(await lab.reaches(from ?? "", to ?? ""));
    }
    await lab.apply([1], [three]);
    const { sent, lost } = await sender.stop();
    assert.ok(sent > 10 && lost === 0, `${lost} of ${sent}`);
    assert.deepEqual(await wire.close(), []);
    await lab.apply([1], []);
    await untilPicture(lab, before);
    for (const monitor of monitors) {
      monitor.kill("SIGKILL");
      await monitor.status;
    }
  },
);
