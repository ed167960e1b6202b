/**
 * Demonstrates the main job: three hosts, one cluster, two networks. Each step is explained and shows the
 * command that a person would type; each claim is checked. With `--managers 3` all three hosts are managers,
 * and the leader is killed.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { ClusterHost } from "../../tests/lab/cluster/cluster.ts";
import { UnderlayWatch } from "../../tests/lab/traffic/underlay_watch.ts";
import { missingFeatures } from "../guests/kernel_probe.ts";
import { sendMessage } from "./demo_message.ts";
import { underPing } from "./demo_ping.ts";
import { rules } from "./demo_rules.ts";
import { type Demo, demonstrate, OUTSIDE, type Stage } from "./demo_stage.ts";

const encrypted = (await missingFeatures(["esp"])).length === 0;

async function segment({ demo, narrator, hosts: [one, two, three] }: Stage): Promise<string> {
  narrator.chapter("Two networks");
  narrator.say(`Create two networks over HTTP.${encrypted ? " The first one is encrypted." : ""}`);
  await demo.createNetwork(one, "shop", encrypted ? { encrypted } : {});
  await demo.createNetwork(one, "bank");
  narrator.say(
    "Start a workload on host2. `agent exec` runs it in its own namespace on the network.",
  );
  demo.start(two, "agent", "exec", "shop", "--name", "web", "--", "sleep", "600");
  const address = await demo.addressOf(one, "shop", "web");
  narrator.say("Ping it from a workload on host3, on the same network.");
  // With a deadline, ping goes on until it has its replies: host2 may still be installing the keys for host3.
  const same = await demo.type(
    three,
    ..."agent exec shop -- ping -c 3 -i 0.2 -w 30".split(" "),
    address,
  );
  narrator.check(`${address} replies to another host on the same network`, same.status === 0);
  narrator.say(
    "A workload on bank gets no reply, even if it takes an address from shop's subnet.",
  );
  const intrude = `ip address add 10.64.0.99/24 dev eth0; ping -c 3 -i 0.2 -W 1 ${address}`;
  const other = await demo.type(three, "agent", "exec", "bank", "--", "sh", "-c", intrude);
  narrator.check("no reply across networks", / 0 received/.test(other.stdout));
  return address;
}

async function showWire(stage: Stage, address: string): Promise<void> {
  if (!encrypted) {
    return stage.narrator.omit(
      "No network was encrypted: this kernel has no ESP.\n" +
        "./scripts/demo --encrypted shows encryption in a guest kernel.",
    );
  }
  const watch = await UnderlayWatch.start(stage.lab);
  await sendMessage(stage, watch, address);
  await watch.stop();
}

/** Names, a published port, and a way out: what workloads need beside each other's addresses. */
async function reach({ demo, narrator, lab, hosts: [one, two, three] }: Stage): Promise<void> {
  narrator.chapter("Names, a published port, and egress");
  const visitor = await lab.addHost("visitor", { address: `${OUTSIDE}/24`, nameServer: OUTSIDE });
  const serve = ["python3", "-m", "http.server", "--directory", "docs"];
  narrator.say("Start a web server on a machine outside the cluster.");
  demo.start(visitor, ...serve, "80");
  narrator.say("Start another in a workload on host2, with a name and a published port.");
  const options = ["--name", "docs", "--publish", "8080:80"];
  demo.start(two, "agent", "exec", "shop", ...options, "--", ...serve, "80");
  await demo.addressOf(one, "shop", "docs");
  const fetch = ["curl", "--silent", "--fail", "--retry", "9", "--retry-connrefused", "--head"];
  const byName = await demo.type(three, "agent", "exec", "shop", "--", ...fetch, "http://docs/");
  narrator.check("a workload on host3 reaches the web server by name", byName.status === 0);
  narrator.say("The outside machine connects through the published port on host2.");
  const published = await demo.type(visitor, ...fetch, "http://192.0.2.2:8080/");
  narrator.check("the published port answers from outside", published.status === 0);
  narrator.say("In the other direction, a workload connects to the outside server.");
  const outside = `http://${OUTSIDE}/`;
  const wayOut = await demo.type(three, "agent", "exec", "shop", "--", ...fetch, outside);
  narrator.check("a workload reaches the outside", wayOut.status === 0);
}

async function survive(stage: Stage, address: string): Promise<void> {
  const { demo, narrator, hosts: [, two, three] } = stage;
  narrator.chapter("An agent is killed");
  narrator.say("While a ping runs, the agent on host2 is killed and restarted.");
  const lost = await underPing(stage, three, address, async () => {
    await demo.must(two, "pkill", "-KILL", "-f", "agent.* run");
    demo.start(two, "agent", "run");
    await new ClusterHost(two).ready();
    const plan = await demo.type(two, "agent", "plan");
    narrator.check("the restarted agent has nothing to repair", plan.status === 0);
  });
  narrator.check("no packet was lost", lost === 0);
}

/** Kills the leader: the other managers go on, and no packet is lost. */
async function failOver(stage: Stage, address: string): Promise<void> {
  const { demo, narrator, hosts } = stage;
  narrator.chapter("The leader is killed");
  const leader = await leaderAmong(demo, hosts);
  const others = hosts.filter((host) => host !== leader);
  const [other, last] = others;
  if (other === undefined || last === undefined) throw new TypeError("there are three hosts");
  narrator.say(`${leader.name} is the leader. It is killed while a ping runs.`);
  const lost = await underPing(stage, last, address, async () => {
    await demo.must(leader, "pkill", "-KILL", "-f", "agent.* run");
    const beganMs = performance.now();
    narrator.say(
      `Meanwhile, ${other.name} creates a network. The request waits for a new leader.`,
    );
    const made = await demo.type(other, "agent", "network", "create", "meanwhile");
    const seconds = ((performance.now() - beganMs) / 1000).toFixed(1);
    narrator.check(
      `a new leader created the network after ${seconds} s`,
      made.status === 0,
    );
  });
  narrator.check("no packet was lost", lost === 0);
  demo.start(leader, "agent", "run");
  let said = "";
  for (let tries = 0; tries < 100 && !/ 1 of the managers may fail/.test(said); tries++) {
    await new Promise((resolve) => setTimeout(resolve, 100));
    said = (await demo.quietly(leader, "agent", "status")).stdout;
  }
  await demo.type(leader, "agent", "status");
  const list = await demo.type(leader, "agent", "network", "ls");
  narrator.check(
    `${leader.name} is back, and lists the new network`,
    /meanwhile/.test(list.stdout),
  );
}

async function leaderAmong(demo: Demo, hosts: Stage["hosts"]): Promise<Stage["hosts"][number]> {
  for (const host of hosts) {
    const { stdout } = await demo.quietly(host, "agent", "status", "--json");
    if (JSON.parse(stdout).manager?.role === "leader") return host;
  }
  throw new Error("no manager leads");
}

const { values } = parseArgs({ options: { managers: { type: "string", default: "1" } } });
if (values.managers !== "1" && values.managers !== "3") {
  console.error(`demo: --managers ${values.managers}: it is shown with 1 or with 3`);
  Deno.exit(2);
}
const managers = values.managers === "3" ? 3 : 1;
Deno.exit(
  await demonstrate(async (stage) => {
    const address = await segment(stage);
    await showWire(stage, address);
    await reach(stage);
    await rules(stage);
    await (managers === 3 ? failOver(stage, address) : survive(stage, address));
  }, { managers }),
);
