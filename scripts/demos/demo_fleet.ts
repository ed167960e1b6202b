/**
 * Demonstrates spokes: two shops with the same LAN and the same workloads, and what root in one of them does not get.
 *
 * @module
 */
import { waitFor } from "../../tests/lab/cluster/wait.ts";
import type { TestHost } from "../../tests/lab/hosts.ts";
import { MANAGER_NAME, withWorld, type World } from "../../tests/lab/sites/world.ts";
import { Demo, Narrator } from "./demo_stage.ts";

const layout = {
  cloud: { nat: "one-to-one" },
  north: { nat: "masquerade" },
  south: { nat: "masquerade" },
} as const;

const FETCH = ["curl", "--silent", "--fail", "--max-time", "3"];
const PATIENT_FETCH = [...FETCH, "--retry", "9", "--retry-all-errors"];

interface Stage {
  readonly narrator: Narrator;
  readonly demo: Demo;
  readonly world: World;
  readonly cloud: TestHost;
  /** The box of each shop, by its site. */
  readonly boxes: { readonly north: TestHost; readonly south: TestHost };
}

async function join({ narrator, demo, world, cloud, boxes }: Stage): Promise<void> {
  narrator.chapter("A cloud and two shops");
  narrator.say("Each shop has a box at 192.168.1.2 behind a NAT router. A token makes it a spoke.");
  await world.internet.setName(MANAGER_NAME, world.site("cloud").publicAddressOf());
  await demo.mustMerged(cloud, "agent", "init", "--public", MANAGER_NAME);
  for (const [site, box] of Object.entries(boxes)) {
    const grants = ["--site", site, "--spoke", "--label", "role=shop"];
    const said = await demo.mustMerged(cloud, "agent", "token", "create", ...grants);
    await demo.must(
      box,
      "agent",
      "join",
      MANAGER_NAME,
      "--token",
      /AGTKN-\S+/.exec(said)?.[0] ?? "",
    );
  }
  narrator.say("One network and three rules serve any number of shops.");
  for (
    const line of [
      `network create pos --encrypted --default deny --allow-node ${cloud.name} --allow-label role=shop`,
      "rule add pos --from spoke:till --to api --port 80",
      "rule add pos --from spoke:till --to spoke:stock --port 80",
      "rule add pos --from office --to spoke:stock --port 80",
    ]
  ) await demo.must(cloud, "agent", ...line.split(" "));
}

/** Starts a web server whose page is this text. */
async function serve({ demo }: Stage, host: TestHost, name: string, page: string): Promise<void> {
  await Deno.mkdir(host.path(`/run/${name}`));
  await Deno.writeTextFile(host.path(`/run/${name}/index.html`), `${page}\n`);
  const server = ["python3", "-m", "http.server", "--directory", `/run/${name}`, "80"];
  demo.start(host, "agent", "exec", "pos", "--name", name, "--", ...server);
}

/** The page that a new workload with this name gets. */
async function fetchAs(
  { demo }: Stage,
  host: TestHost,
  name: string,
  from: string,
): Promise<string> {
  const command = ["agent", "exec", "pos", "--network-alias", name, "--", ...PATIENT_FETCH];
  return (await demo.must(host, ...command, `http://${from}/`)).trim();
}

async function sameNames(stage: Stage): Promise<void> {
  const { narrator, demo, cloud, boxes } = stage;
  narrator.chapter("Both shops run the same workloads");
  await serve(stage, cloud, "api", "the cloud's API");
  for (const [site, box] of Object.entries(boxes)) {
    await serve(stage, box, "stock", `stock of ${site}`);
  }
  await demo.attached(cloud, "pos", 3);
  for (const [site, box] of Object.entries(boxes)) {
    const [stock, api] = [
      await fetchAs(stage, box, "till", "stock"),
      await fetchAs(stage, box, "till", "api"),
    ];
    narrator.check(
      `a till in ${site} reaches its own shop's stock server`,
      stock === `stock of ${site}`,
    );
    narrator.check("it also reaches the cloud's API", api === "the cloud's API");
  }
  narrator.say("From the cloud, each stock server's name includes its site.");
  for (const site of Object.keys(boxes)) {
    const page = await fetchAs(stage, cloud, "office", `stock.${site}.pos`);
    narrator.check(`stock.${site}.pos is the server in ${site}`, page === `stock of ${site}`);
  }
}

async function stolenBox(stage: Stage): Promise<void> {
  const { narrator, demo, cloud, boxes: { north, south } } = stage;
  narrator.chapter("The north shop's box is stolen");
  const southern = await demo.quietly(
    south,
    "agent",
    "exec",
    "pos",
    "--",
    "getent",
    "ahostsv4",
    "stock",
  );
  const [address = ""] = southern.stdout.split(" ");
  narrator.say("The thief gives a workload the name of the cloud's API.");
  await serve(stage, north, "api", "the thief");
  await waitFor("the thief's workload", async () => {
    return /api.*north/.test((await demo.quietly(cloud, "agent", "endpoint", "ls")).stdout);
  });
  narrator.check(
    "a till in south still reaches the real API",
    await fetchAs(stage, south, "till", "api") === "the cloud's API",
  );
  narrator.say(
    "The thief tries to reach south's stock server, and to take over the cloud's port 443.",
  );
  const asTill = ["agent", "exec", "pos", "--network-alias", "till"];
  const tried = await demo.type(north, ...asTill, "--", ...FETCH, `http://${address}/`);
  narrator.check("no packet passes between two shops", address !== "" && tried.status !== 0);
  const port = await demo.type(north, ...asTill, "--publish", "443:443,mode=ingress", "--", "true");
  narrator.check("a shop cannot publish a port on other hosts", port.status !== 0);
  const stored = await north.exec("sh", "-c", "cat /run/agent/*projection*");
  narrator.check(
    "the box stores nothing about south",
    stored.includes(cloud.name) && !stored.includes("south") && !stored.includes(`"${address}"`),
  );
}

const narrator = new Narrator();
try {
  await withWorld(layout, async (world) => {
    const on = (name: string): TestHost => world.host(name).lab;
    const boxes = { north: on("north1"), south: on("south1") };
    const stage = { narrator, demo: new Demo(narrator), world, cloud: on("cloud1"), boxes };
    await join(stage);
    await sameNames(stage);
    await stolenBox(stage);
  });
} catch (error) {
  narrator.check(error instanceof Error ? error.message : String(error), false);
}
Deno.exit(narrator.end());
