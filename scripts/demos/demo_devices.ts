/**
 * Demonstrates devices: a technician's laptop reaches a shop with the stock wg-quick, and a colleague's does not.
 *
 * @module
 */
import { waitFor } from "../../tests/lab/cluster/wait.ts";
import type { TestHost } from "../../tests/lab/hosts.ts";
import { Laptop, onLan, TUNNEL_FILE } from "../../tests/lab/sites/laptop.ts";
import { MANAGER_NAME, withWorld, type World } from "../../tests/lab/sites/world.ts";
import { Demo, Narrator } from "./demo_stage.ts";

const layout = {
  cloud: { nat: "one-to-one" },
  shop: { nat: "masquerade" },
  cafe: { nat: "random", hosts: 0 },
} as const;

/** The address of each web server, by the text of its page. */
const SERVERS = { till: "10.200.7.20", box: "box.shop.pos.agent.internal" };
const FETCH = ["curl", "--silent", "--show-error", "--fail", "--noproxy", "*", "--max-time", "3"];
/** curl's exit statuses for a refused connection and a timeout. */
const UNREACHABLE = [7, 28];

const narrator = new Narrator();
const demo = new Demo(narrator);

function agent(host: TestHost, line: string): Promise<string> {
  return demo.mustMerged(host, "agent", ...line.split(" "));
}

async function serve(host: TestHost, page: string): Promise<void> {
  await host.exec("sh", "-c", `mkdir /run/www && echo ${page} >/run/www/index.html`);
  demo.start(host, "python3", "-m", "http.server", "--directory", "/run/www", "80");
  await waitFor("the web server", () => host.exec("sh", "-c", "ss -Hltn sport = 80 | grep ."));
}

async function openShop(world: World): Promise<void> {
  const [cloud, box] = [world.manager.lab, world.host("shop1").lab];
  narrator.chapter("A cloud and a shop");
  narrator.say("The shop is a spoke behind a NAT. Its till, at 192.168.1.20, runs no agent.");
  await world.internet.setName(MANAGER_NAME, world.site("cloud").publicAddressOf());
  await agent(cloud, `init --public ${MANAGER_NAME}`);
  const said = await agent(cloud, "token create --site shop --spoke");
  await agent(box, `join ${MANAGER_NAME} --token ${/AGTKN-\S+/.exec(said)?.[0]}`);
  await agent(
    cloud,
    "network create pos --encrypted --default deny --allow-node cloud1 --allow-node shop1",
  );
  await agent(box, "host attach pos --name box --open 80");
  await agent(cloud, "route add pos 10.200.7.0/24 --via shop1 --to 192.168.1.0/24");
  await serve(box, "box");
  await serve(await world.lab.addHost("till", onLan(world.site("shop"), "192.168.1.20")), "till");
}

async function addLaptop(world: World, name: string, group: string, ip: string): Promise<TestHost> {
  const [cloud, file] = [world.manager.lab, `/run/${name}.conf`];
  await agent(cloud, `device add pos ${name} --group ${group} --output ${file}`);
  const laptop = await Laptop.start(world.lab, name, onLan(world.site("cafe"), ip));
  narrator.command(laptop.lab, ["wg-quick", "up", TUNNEL_FILE]);
  narrator.output(await laptop.connect(await Deno.readTextFile(cloud.path(file))));
  return laptop.lab;
}

async function isRefused(laptop: TestHost, address: string): Promise<boolean> {
  return UNREACHABLE.includes((await demo.type(laptop, ...FETCH, `http://${address}/`)).status);
}

async function connectLaptops(world: World): Promise<void> {
  const cloud = world.manager.lab;
  narrator.chapter("Two laptops in a café");
  narrator.say("The café has a NAT too, and the same LAN addresses as the shop.");
  await agent(
    cloud,
    `device enable pos --node cloud1 --public ${MANAGER_NAME} --cover 10.200.0.0/16`,
  );
  const alice = await addLaptop(world, "alice", "support", "192.168.1.10");
  const bob = await addLaptop(world, "bob", "sales", "192.168.1.11");

  narrator.chapter("Only the support group may enter the shops");
  await agent(cloud, "rule add pos --from device:support --to 10.200.0.0/16 --port 80");
  await agent(cloud, "rule add pos --from device:support --to spoke:host:any --port 80");
  for (const [page, address] of Object.entries(SERVERS)) {
    const got = await demo.must(
      alice,
      ...FETCH,
      "--retry",
      "6",
      "--retry-all-errors",
      `http://${address}/`,
    );
    narrator.check(`alice reaches the ${page} at ${address}`, got.trim() === page);
    narrator.check(
      `bob, of another group, does not reach the ${page}`,
      await isRefused(bob, address),
    );
  }
  const lookup = await demo.type(bob, "getent", "hosts", MANAGER_NAME);
  narrator.check("bob's tunnel works, and resolves public names", lookup.status === 0);
  const { stdout } = await demo.type(cloud, "agent", "trace", "device:bob", SERVERS.till, "80");
  narrator.check("a trace names the rule that bob lacks", stdout.includes("--from device:bob"));
  await agent(cloud, "device ls pos");

  narrator.chapter("Alice loses her laptop");
  await agent(cloud, "device rm pos alice");
  narrator.check(
    "the removed laptop no longer reaches the till",
    await isRefused(alice, SERVERS.till),
  );
}

try {
  await withWorld(layout, async (world) => {
    await openShop(world);
    await connectLaptops(world);
  });
} catch (error) {
  narrator.check(error instanceof Error ? error.message : String(error), false);
}
Deno.exit(narrator.end());
