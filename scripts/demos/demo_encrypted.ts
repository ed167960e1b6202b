/**
 * Demonstrates an encrypted network: a message beside its packets on the wire, new keys under traffic, a
 * deleted key, and forged packets.
 *
 * @module
 */
import type { NetworkView } from "../../src/protocol/schema/mod.ts";
import type { TestHost } from "../../tests/lab/hosts.ts";
import { Forger } from "../../tests/lab/traffic/forger.ts";
import { UnderlayWatch } from "../../tests/lab/traffic/underlay_watch.ts";
import { sendMessage } from "./demo_message.ts";
import { underPing } from "./demo_ping.ts";
import { demonstrate, type Stage } from "./demo_stage.ts";

/** The workload that the others send to. */
interface Web {
  readonly ip: string;
  readonly mac: string;
  /** Its network namespace, as a path on the machine. */
  readonly netns: string;
}

async function network({ demo, narrator, hosts: [one, two] }: Stage): Promise<Web> {
  narrator.chapter("An encrypted network");
  narrator.say("Create an encrypted network. The cluster generates the keys.");
  await demo.createNetwork(one, "shop", { encrypted: true });
  narrator.say("Start a workload on host2:");
  const web = demo.start(two, "agent", "exec", "shop", "--name", "web", "--", "sleep", "600");
  const ip = await demo.addressOf(one, "shop", "web");
  const netns = `/proc/${await web.pid()}/ns/net`;
  const shown = await demo.quietly(one, "agent", "endpoint", "ls", "shop", "--json");
  const endpoint = JSON.parse(shown.stdout).items.find((item: { name: string }) =>
    item.name === "web"
  );
  return { ip, mac: endpoint.mac, netns };
}

async function rotate(stage: Stage, web: Web): Promise<void> {
  const { demo, narrator, hosts: [one, , three] } = stage;
  narrator.chapter("Key rotation under traffic");
  const lost = await underPing(stage, three, web.ip, async () => {
    await demo.must(one, "agent", "network", "rotate", "shop", "--wait");
  });
  narrator.check("no packet was lost during the key rotation", lost === 0);
}

async function deleteKey(stage: Stage, watch: UnderlayWatch, web: Web): Promise<void> {
  const { demo, narrator, hosts: [one, , three] } = stage;
  narrator.chapter("A key is deleted by hand");
  const from = await watch.mark();
  await underPing(stage, three, web.ip, async () => {
    await demo.must(three, "ip", "xfrm", "state", "deleteall", "src", three.address);
    await demo.epoch(one, "shop", 3);
  });
  const { counts, leaks } = await watch.look(from);
  narrator.say(
    `On the wire meanwhile: ${counts.esp} ESP packets, ${counts.cleartext} in the clear.`,
  );
  narrator.check("no packet was sent in the clear", leaks.length === 0);
  const again = await demo.type(
    three,
    ...["agent", "exec", "shop", "--", "ping", "-c", "3", "-i", "0.2", web.ip],
  );
  narrator.check("the hosts have new keys and reach each other again", again.status === 0);
}

async function forge(stage: Stage, web: Web): Promise<void> {
  const { demo, narrator, hosts: [one, two, three] } = stage;
  narrator.chapter("Forged packets");
  const view = await read<NetworkView>(stage, one, "/v1/networks/shop");
  const port = view.encryption?.port ?? 0;
  narrator.say(`Send cleartext VXLAN packets to the workload on host2, on UDP port ${port}:`);
  using forger = new Forger({
    ...{ host: two, netns: web.netns, ip: web.ip, mac: web.mac, vni: view.vni, port },
    friend: { host: three, ip: "10.64.0.77", mac: "02:00:00:00:00:77" },
    stranger: one,
  });
  for (const [way, attempt] of Object.entries(forger.attempts)) {
    narrator.check(`not delivered: ${way}`, await attempt() === 0);
  }
  narrator.say("The drop counters on host2:");
  await demo.type(two, "grep", "-E", "XfrmIn(TmplMismatch|PolBlock|NoPols)", "/proc/net/xfrm_stat");
}

async function read<T>({ demo }: Stage, host: TestHost, path: string): Promise<T> {
  const { stdout } = await demo.quietly(
    host,
    ...[
      "curl",
      "--silent",
      "--fail",
      "--unix-socket",
      "/run/agent/agent.sock",
      `http://agent${path}`,
    ],
  );
  return JSON.parse(stdout);
}

Deno.exit(
  await demonstrate(async (stage) => {
    const watch = await UnderlayWatch.start(stage.lab);
    const web = await network(stage);
    await sendMessage(stage, watch, web.ip);
    await rotate(stage, web);
    await deleteKey(stage, watch, web);
    await watch.stop();
    await forge(stage, web);
  }),
);
