import assert from "node:assert/strict";
import type { Attachment } from "../../../src/model/mod.ts";
import { type ClusterHost, Workload } from "../../lab/cluster/cluster.ts";
import { step } from "../../lab/cluster/killer.ts";
import { acquaint, at, type EncryptedScene } from "../../lab/esp/encrypted_scene.ts";
import { MARKER } from "../../lab/traffic/frames.ts";
import { UdpSocket } from "../../lab/traffic/sockets.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";

const NETWORK = "stage";
const NAME = "stepper";
const SENT = 30;
/** Minimum number of messages for setting up a network, and for removing it. */
const MESSAGES = 5;

/**
 * Stops or kills an agent while it sets up or removes an encrypted network. Packets are sent both ways all the time.
 * The integration tests show that every state between two messages is repaired: there no process has to start.
 */
export async function steps(t: Deno.TestContext, scene: EncryptedScene): Promise<void> {
  const [one, two] = [at(scene.hosts, 0), at(scene.hosts, 1)];
  const { workloads: [far] } = await scene.add(NETWORK, [one]);
  assert(far !== undefined);
  await two.lab.exec("ip", "netns", "add", NAME);
  let near = await attached(two);
  await acquaint([far, near]);
  const traffic = startTraffic(two, far, near);
  const counts = { up: 0, down: 0 };
  const from = await scene.watch.mark();
  const clear = async () => assert.deepEqual((await scene.watch.look(from)).leaks, []);
  try {
    await t.step("an agent is stopped after each message: nothing in the clear", async () => {
      const look = () => {
        traffic.send();
        return "go on" as const;
      };
      counts.down = await step(two, () => near.leave(), look);
      counts.up = await step(two, () => attach(two, near.ip), look);
      console.log(`${counts.down} messages to remove the network, ${counts.up} to set it up`);
      assert(counts.up >= MESSAGES && counts.down >= MESSAGES, "it was stopped often");
      near = await attached(two, near.ip);
      using udp = new UdpPair(far, near);
      await udp.getsThrough();
      await clear();
    });
    for (const part of [0.2, 0.5]) {
      const killed = async (action: () => Promise<unknown>, count: number) => {
        const last = Math.max(1, Math.round(count * part));
        const pid = two.agentPid();
        const messages = await step(two, action, (message) => {
          traffic.send();
          return message < last ? "go on" : "kill";
        });
        assert(messages > 0, "it was stopped before the end");
        // The number of messages varies, so it may have finished already.
        if (two.processRuns(pid)) await two.killAgent();
        traffic.send();
        await two.restartAgent();
      };
      const when = `${part * 100} % of its messages`;
      await t.step(`it is killed after ${when}: nothing in the clear, then repaired`, async () => {
        await killed(() => near.leave(), counts.down);
        for (const { id } of await attachments(two)) {
          if (id === near.attachment.id) await near.leave();
        }
        traffic.send();
        await killed(() => attach(two, near.ip), counts.up);
        near = await attached(two, near.ip);
        using udp = new UdpPair(far, near);
        await udp.getsThrough();
        await scene.repaired(two);
        await clear();
      });
    }
    assert(traffic.count() > 1000, "packets were sent all the time");
  } finally {
    traffic.end();
  }
  await near.detach();
  await far.detach();
  await scene.manager.socket.delete(`/v1/networks/${NETWORK}`);
}

async function attachments(host: ClusterHost): Promise<readonly Attachment[]> {
  return (await host.socket.get<{ readonly items: readonly Attachment[] }>("/v1/attachments"))
    .items;
}

async function attach(host: ClusterHost, ip?: string): Promise<Attachment> {
  return await host.socket.post<Attachment>("/v1/attachments", {
    netns: `/run/netns/${NAME}`,
    networks: [{ network: NETWORK, ...(ip === undefined ? {} : { ip }) }],
  });
}

/** The workload. Attaches it again if the agent has not kept the attachment. */
async function attached(host: ClusterHost, ip?: string): Promise<Workload> {
  const found = (await attachments(host)).find(({ netns }) => netns?.endsWith(`/${NAME}`));
  return new Workload(host, NAME, found ?? await attach(host, ip));
}

/** Sends packets both ways, all the time and on demand, from sockets that are older than the network. */
function startTraffic(host: ClusterHost, far: Workload, near: Workload) {
  const text = new TextEncoder().encode(MARKER.repeat(4));
  const senders = [
    { socket: UdpSocket.open(host.lab.path(`/run/netns/${NAME}`)), ip: far.ip },
    { socket: UdpSocket.open(far.netns), ip: near.ip },
  ];
  let count = 0;
  const send = (times = SENT) => {
    for (const { socket, ip } of senders) {
      for (let i = 0; i < times; i++) if (socket.send(text, ip, 5001)) count++;
    }
  };
  const timer = setInterval(() => send(1), 10);
  return {
    send,
    count: () => count,
    end: () => {
      clearInterval(timer);
      for (const { socket } of senders) socket.close();
    },
  };
}
