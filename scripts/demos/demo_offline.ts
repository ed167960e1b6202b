/**
 * Demonstrates a shop whose manager is in a cloud: its line is cut, its power fails, and the till reaches the stock all the same.
 *
 * @module
 */
import { STATE_DIR } from "../../tests/lab/cluster/cluster.ts";
import { powerCycle } from "../../tests/lab/cluster/power.ts";
import { waitFor } from "../../tests/lab/cluster/wait.ts";
import { MANAGER_NAME, withWorld, type World } from "../../tests/lab/sites/world.ts";
import { Capture } from "../../tests/lab/traffic/capture.ts";
import { MARKER } from "../../tests/lab/traffic/frames.ts";
import { Pinger } from "../../tests/lab/traffic/pinger.ts";
import { Demo, Narrator } from "./demo_stage.ts";

const layout = { cloud: { nat: "one-to-one" }, shop: { nat: "masquerade", hosts: 2 } } as const;

const PAGE = `12 loaves are left. ${MARKER}`;
const FETCH = [
  "curl",
  "--silent",
  "--fail",
  "--retry",
  "9",
  "--retry-all-errors",
  "--max-time",
  "2",
  "http://stock/",
];
const IN_TILL = ["ip", "netns", "exec", "till"];

interface Stage {
  readonly narrator: Narrator;
  readonly demo: Demo;
  readonly world: World;
}

/** Starts the workloads, as units do at each boot, and fetches the page. Returns the till's address. */
async function open({ narrator, demo, world }: Stage, claim: string): Promise<string> {
  const [back, front] = [world.host("shop1").lab, world.host("shop2").lab];
  await Deno.mkdir(back.path("/run/www"));
  await Deno.writeTextFile(back.path("/run/www/index.html"), `${PAGE}\n`);
  const serve = ["python3", "-m", "http.server", "--directory", "/run/www", "80"];
  demo.start(back, "agent", "exec", "vault", "--name", "stock", "--", ...serve);
  await demo.must(front, "agent", "netns", "add", "till", "vault", "--name", "till");
  const page = await demo.must(front, ...IN_TILL, ...FETCH);
  narrator.check(claim, page.trim() === PAGE);
  return await front.exec("ip", "-n", "till", "-4", "-br", "address", "show", "eth0")
    .then((line) => /[\d.]+(?=\/)/.exec(line)?.[0] ?? "");
}

async function join({ narrator, demo, world }: Stage): Promise<void> {
  const cloud = world.manager.lab;
  narrator.chapter("A manager in a cloud, and a shop with two hosts");
  await world.internet.setName(MANAGER_NAME, world.site("cloud").publicAddressOf());
  const said = await demo.mustMerged(cloud, "agent", "init", "--public", MANAGER_NAME);
  const [, token] = /--token (\S+)/.exec(said) ?? [];
  if (token === undefined) throw new Error("agent init did not print a join command");
  for (const { lab } of world.site("shop").hosts) {
    await demo.must(lab, "agent", "join", MANAGER_NAME, "--token", token, "--site", "shop");
  }
  await demo.must(cloud, "agent", "network", "create", "vault", "--encrypted");
}

async function show(stage: Stage): Promise<void> {
  const { narrator, demo, world } = stage;
  const shop = [world.host("shop1"), world.host("shop2")] as const;
  const [back, front] = shop;
  await join(stage);
  const address = await open(stage, "the till reaches the stock server by name");
  await waitFor("the disks to have both workloads", () =>
    shop.every(({ lab }) => {
      const kept = Deno.readTextFileSync(lab.path(`${STATE_DIR}/projection.json`));
      return kept.includes('"stock"') && kept.includes('"till"');
    }));

  narrator.chapter("The uplink is cut, and then the power fails");
  const mend = await world.internet.isolate(world.site("shop"));
  for (const host of shop) await powerCycle(world.lab, host);
  narrator.say("Both hosts boot. Their kernels have no keys, and no manager is reachable.");
  const wire = await Capture.start({ host: front.lab, device: "eth0" });
  for (const host of shop) demo.start(host.lab, "agent", "run");
  for (const { lab } of shop) {
    await waitFor(
      "the agent",
      async () => /offline since/.test((await demo.quietly(lab, "agent", "status")).stdout),
    );
  }
  const again = await open(stage, "the till reaches the stock server without a manager");
  narrator.check("it has the same address as before", again === address);
  await demo.type(front.lab, "agent", "doctor");

  narrator.chapter("What the shop's LAN saw");
  const between = `ip and host ${back.address} and host ${front.address}`;
  const [signed, esp] = [
    await wire.packets(`${between} and udp port 7443`),
    await wire.packets("esp"),
  ];
  narrator.say(
    `The hosts exchanged new public keys in ${signed.length} signed datagrams. Then:`,
  );
  narrator.output(esp.slice(0, 4).map((line) => line.replace(/^.*?: /, "")).join("\n"));
  // A host looks for its manager by TCP. One that is still starting answers a datagram with an ICMP error.
  const others = await wire.packets(
    `${between} and not esp and not port 7443 and not icmp[0] = 3`,
  );
  if (others.length > 0) narrator.output(others.join("\n"));
  narrator.check(
    "the workloads' packets were ESP, and nothing else",
    esp.length > 0 && others.length === 0,
  );
  narrator.check("the page is not readable", !await wire.contains(MARKER));
  await wire.end();

  narrator.chapter("The uplink is restored");
  narrator.say("The till continuously pings the stock server.");
  const till = {
    spawn: (script: string) => front.lab.spawn([...IN_TILL, "sh", "-c", `exec ${script}`]),
  };
  const pinger = await Pinger.start(till, "stock");
  await mend();
  for (const host of shop) await host.ready();
  await pinger.goesOn();
  const { answered, lost } = await pinger.stop();
  await demo.must(world.manager.lab, "agent", "endpoint", "ls", "vault");
  narrator.say(`${answered} pings were answered.`);
  narrator.check("no packet was lost when the manager came back", lost.length === 0);
}

const narrator = new Narrator();
try {
  await withWorld(layout, (world) => show({ narrator, demo: new Demo(narrator), world }));
} catch (error) {
  narrator.check(error instanceof Error ? error.message : String(error), false);
}
Deno.exit(narrator.end());
