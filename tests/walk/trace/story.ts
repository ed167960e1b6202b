/**
 * Each step plants one fault, and compares one trace with what a real client finds.
 *
 * @module
 */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { shellWord } from "../../../src/protocol/mod.ts";
import { planted, trace } from "../../e2e/trace/traces.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { Story } from "../run.ts";
import type { Step, Walk } from "../walk.ts";
import { serve } from "../workloads.ts";
import { type Call, FAULTS, type Peer, type PlantedFault } from "./faults.ts";

const CLIENT = fileURLToPath(new URL("client.py", import.meta.url));
/** How long the client waits where an answer is due, and where it is not. The second is below TCP's first repetition. */
const [DUE_SECONDS, UNDUE_SECONDS] = [20, 0.5];
/** Number of calls in a row. With 45 % loss, all succeed once in 60 million times. */
const CALLS = 30;
/** These faults have many places. */
const WEIGHTS: Readonly<Record<string, number>> = {
  none: 2,
  drop: 5,
  loss: 4,
  onlyConnectionsDropped: 2,
};

const peersOf = new WeakMap<Walk, readonly Peer[]>();

async function succeeds(
  { from, to, family, protocol }: Call,
  seconds: number,
  times = CALLS,
): Promise<boolean> {
  const line = `env RES_OPTIONS='timeout:${
    Math.ceil(seconds)
  } attempts:1' /usr/bin/python3 -S /etc/client.py ${to.name} ${family} ${protocol} ${seconds} ${times}`;
  return (await from.host.lab.output(["sh", "-c", `ip netns exec ${from.name} ${line}`])).status ===
    0;
}

function runAt(walk: Walk, at: PlantedFault["at"], script: string): Promise<string> {
  if (at === "switch") return walk.onSwitch(script);
  return "ip" in at && "host" in at
    ? walk.sh(at.host, `ip netns exec ${at.name} sh -ec ${shellWord(script)}`)
    : walk.sh(at, `set -e; ${script}`);
}

async function compare(walk: Walk, call: Call, { at, said }: PlantedFault): Promise<void> {
  const words = `${call.from.name} ${call.to.name} 80/${call.protocol}${
    call.family === 6 ? " --ipv6" : ""
  }`;
  const works = await succeeds(call, said === undefined ? DUE_SECONDS : UNDUE_SECONDS);
  assert.equal(works, said === undefined, "what was planted has a different effect on the client");
  const { outcome, cause, remedy, text } = await trace(walk.model.managers[0], words);
  walk.note(`# agent trace ${words}: ${cause ?? outcome}`);
  walk.counts.checks++;
  assert.equal(outcome === "reached", works, text);
  if (said === undefined) return;
  assert.match(text, said);
  assert.equal(
    remedy?.where.replace(/^(in|on) /, ""),
    at === "switch" ? "a manager" : at.name,
    text,
  );
}

const steps = Object.fromEntries(
  Object.entries(FAULTS).map(([name, choose]): [string, Step] => [name, {
    weight: WEIGHTS[name] ?? 1,
    async run(walk) {
      const peers = peersOf.get(walk) ?? [];
      const from = walk.pick(peers);
      const to = walk.pick(peers.filter((one) => one !== from));
      const call: Call = {
        from,
        to,
        family: walk.pick([4, 4, 6]),
        protocol: walk.pick(["tcp", "tcp", "udp"]),
      };
      const fault = choose(walk, call);
      await planted(
        { sh: (script) => runAt(walk, fault.at, script) },
        fault.scripts,
        () => compare(walk, call, fault),
      );
    },
  }]),
);

function ring(peers: readonly Peer[]): Call[] {
  return peers.map((from, at) => ({
    from,
    to: peers[(at + 1) % peers.length],
    family: 4,
    protocol: "tcp",
  }));
}

export const plantedFaults: Story = {
  managers: () => 1,
  async begin(walk) {
    const { hosts } = walk.model;
    await walk.manage("network create shop --ipv6");
    const peers: Peer[] = [];
    for (const host of [...hosts, hosts[1]]) {
      const name = `app${peers.length + 1}`;
      await walk.agent(host, `netns add ${name} shop --name ${name}`);
      await host.sh(`cp "${CLIENT}" /etc/ && touch /etc/hosts /etc/netns/${name}/hosts`);
      const addresses = await host.sh(`ip -n ${name} -br address show dev eth0 scope global`);
      const [ip4, ip6] = addresses.match(/\S+(?=\/)/g) ?? [];
      peers.push({
        name,
        host,
        ip: { 4: ip4, 6: ip6 },
        pid: await serve(walk, host, name, `ip netns exec ${name}`),
      });
    }
    peersOf.set(walk, peers);
    for (const call of ring(peers)) {
      await waitFor(`${call.from.name} to reach ${call.to.name}`, () => succeeds(call, 2, 1));
    }
  },
  round: (walk) => walk.take(steps),
  /** Under load, a healthy cluster gets no alarm. */
  async end(walk) {
    const { hosts, managers: [manager] } = walk.model;
    const [loading, ...calls] = ring(peersOf.get(walk) ?? []);
    const check = () => manager.must("network", "check", "shop");
    // An automatic check may have met a planted fault.
    await check();
    for (const host of hosts) await waitFor(`${host.name} to be well`, () => host.must("doctor"));
    let isOver = false;
    const load = async (): Promise<void> => {
      for (let left = 200; left > 0 && !isOver; left--) {
        assert(await succeeds(loading, DUE_SECONDS, 500));
      }
    };
    const look = async (): Promise<void> => {
      for (const call of [loading, ...calls]) await compare(walk, call, FAULTS.none(walk, call));
      assert.doesNotMatch(await check(), /LOST/);
      for (const host of hosts) await host.must("doctor");
    };
    await Promise.all([load(), look().finally(() => isOver = true)]);
  },
};
