/**
 * Demonstrates hosts in a cloud, an office and a home: joins through NAT, a page by its name, what the internet
 * sees of it, and a relay that takes over.
 *
 * @module
 */
import { waitFor } from "../../tests/lab/cluster/wait.ts";
import type { TestHost } from "../../tests/lab/hosts.ts";
import { leaksIn, type Wire } from "../../tests/lab/sites/wire.ts";
import { MANAGER_NAME, type Way, withWorld, type World } from "../../tests/lab/sites/world.ts";
import { contains, MARKER } from "../../tests/lab/traffic/frames.ts";
import { Demo, hexDump, Narrator } from "./demo_stage.ts";

const layout = {
  cloud: { nat: "one-to-one" },
  office: { nat: "masquerade", hosts: 2 },
  home: { nat: "masquerade" },
} as const;

const PAGE = `The safe opens with 4711. ${MARKER}`;
const FETCH = ["curl", "--silent", "--fail", "--retry", "9", "--retry-all-errors", "http://web/"];
/** Maximum length of a shown packet, in bytes. */
const SHOWN_BYTES = 256;

interface Stage {
  readonly narrator: Narrator;
  readonly demo: Demo;
  readonly world: World;
  readonly wire: Wire;
}

const on = ({ world }: Stage, name: string): TestHost => world.host(name).lab;

async function join(stage: Stage): Promise<void> {
  const { narrator, demo, world } = stage;
  const cloud = on(stage, "cloud1");
  narrator.chapter("A cloud, an office and a home");
  narrator.say("The internet between them passes only TCP, UDP and ICMP. Each has a NAT router:");
  for (const site of world.sites) {
    const hosts = site.hosts.map(({ name, address }) => `${name} ${address}`).join(", ");
    narrator.output(`${site.publicAddressOf().padEnd(12)} ${site.nat.padEnd(11)} ${hosts}`);
  }
  await world.internet.setName(MANAGER_NAME, world.site("cloud").publicAddressOf());
  narrator.say("The cloud host creates the cluster. It is behind one-to-one NAT.");
  const said = await demo.mustMerged(cloud, "agent", "init", "--public", MANAGER_NAME);
  const [, token] = /--token (\S+)/.exec(said) ?? [];
  if (token === undefined) throw new Error("agent init did not print a join command");
  const command = ["agent", "join", MANAGER_NAME, "--token", token];
  narrator.say("The home router needs no port forwarding.");
  await demo.must(on(stage, "home1"), ...command);
  narrator.say("The office hosts trust their LAN, so they form one site.");
  for (const { lab } of world.site("office").hosts) {
    await demo.must(lab, ...command, "--site", "office");
  }
  const list = await demo.must(cloud, "agent", "node", "ls");
  narrator.check(
    "four members, three of them with the same private address",
    world.hosts.every(({ name }) => list.includes(name)),
  );
}

async function fetchPage(stage: Stage): Promise<void> {
  const { narrator, demo, wire } = stage;
  const [cloud, office] = [on(stage, "cloud1"), on(stage, "office1")];
  narrator.chapter("A page from the office, fetched by name from home");
  await demo.must(cloud, "agent", "network", "create", "vault", "--encrypted");
  await Deno.mkdir(office.path("/run/www"));
  await Deno.writeTextFile(office.path("/run/www/index.html"), `${PAGE}\n`);
  const serve = ["python3", "-m", "http.server", "--directory", "/run/www", "80"];
  demo.start(office, "agent", "exec", "vault", "--name", "web", "--", ...serve);
  await demo.addressOf(cloud, "vault", "web");
  const page = await demo.must(on(stage, "home1"), "agent", "exec", "vault", "--", ...FETCH);
  narrator.check("the page arrived", page.trim() === PAGE);

  narrator.chapter("What the internet saw");
  const packets = await wire.packets();
  const carried = packets.filter(({ kind }) => kind === "carried");
  const shown = carried.findLast(({ bytes }) => bytes > PAGE.length + 150 && bytes < SHOWN_BYTES);
  narrator.say("One of the packets between the sites (the right column is text):");
  if (shown !== undefined) narrator.output(hexDump(shown.frame));
  const counts = [...Map.groupBy(packets, ({ kind }) => kind)]
    .map(([kind, { length }]) => `${length} ${kind}`);
  narrator.say(`All packets so far: ${counts.join(", ")}.`);
  narrator.check("the workloads' packets left as ESP inside UDP", carried.length > 0);
  narrator.check(
    "neither the request nor the page is readable",
    leaksIn(packets).length === 0 && !packets.some(({ frame }) => contains(frame, "GET / HTTP")),
  );
}

/** Waits until the newest packets from the home to the office take this way, and then shows the agent's view. */
async function expectWay({ narrator, demo, world, wire }: Stage, way: Way): Promise<void> {
  const [home, office] = [world.host("home1"), world.host("office1")];
  const beganMs = performance.now();
  let from = await wire.mark();
  await waitFor(`packets to go ${way}`, async () => {
    const packets = await wire.packets(from);
    // An answer shows that a packet has arrived.
    const ways = [
      await world.waysIn(packets, home, office),
      await world.waysIn(packets, office, home),
    ];
    if (ways.some(({ length }) => length === 0)) return false;
    from += packets.length;
    return ways.flat().every((found) => found === way);
  });
  const seconds = ((performance.now() - beganMs) / 1000).toFixed(1);
  const route = way === "direct" ? "directly" : "through the cloud relay";
  narrator.say(`After ${seconds} s the capture shows packets going ${route}.`);
  narrator.check(`packets go ${route}`, true);
  await demo.type(world.manager.lab, "agent", "network", "check", "vault");
}

async function cutPath(stage: Stage): Promise<void> {
  const { narrator, demo, world, wire } = stage;
  const home = on(stage, "home1");
  narrator.chapter("The direct path is cut");
  narrator.say("A workload at home continuously pings the one in the office.");
  demo.start(home, "agent", "exec", "vault", "--", "ping", "-i", "0.05", "-w", "300", "web");
  await demo.attached(world.manager.lab, "vault", 2);
  await expectWay(stage, "direct");
  narrator.say("Now the internet drops all packets between the home and the office.");
  const mend = await world.internet.cut(world.site("home"), world.site("office"));
  await expectWay(stage, "by cloud");
  const page = await demo.must(home, "agent", "exec", "vault", "--", ...FETCH);
  narrator.check("the page arrives through the relay", page.trim() === PAGE);
  narrator.say("The direct path is restored.");
  await mend();
  await expectWay(stage, "direct");
  narrator.check("nothing was readable at any time", leaksIn(await wire.packets()).length === 0);
}

const narrator = new Narrator();
try {
  await withWorld(layout, async (world) => {
    await using wire = await world.watch();
    const stage = { narrator, demo: new Demo(narrator), world, wire };
    await join(stage);
    await fetchPage(stage);
    await cutPath(stage);
  });
} catch (error) {
  narrator.check(error instanceof Error ? error.message : String(error), false);
}
Deno.exit(narrator.end());
