/**
 * Compares the cluster with the model.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { expectations, ipv6Of } from "./expectations.ts";
import { DEVICE_ENDPOINT, type Model } from "./model.ts";
import { SECRET, wrongAnswers } from "./probes.ts";
import { unexplainedRefusals, watchRefusals } from "./refusals.ts";
import { PATIENCE_MS, type Walk } from "./walk.ts";

/** How long a probe waits for its answer, in the first round and at most. */
const FIRST_TIMEOUT_MS = Deno.env.get("AGENT_LAB") === "guest" ? 1600 : 400;
export const LONGEST_TIMEOUT_MS = 3200;
/** Maximum number of differences that a failure lists. */
const LISTED = 24;

/**
 * Waits for one round in which all probes are right. Silence counts only in such a round, because there the
 * other probes show that an answer would have come in time.
 */
export async function check(walk: Walk): Promise<void> {
  const { model, counts } = walk;
  if (model.isWhole) await Promise.all(model.hosts.map((host) => host.ready()));
  const probes = expectations(model);
  const endMs = performance.now() + PATIENCE_MS;
  for (let ms = FIRST_TIMEOUT_MS;; ms = Math.min(2 * ms, LONGEST_TIMEOUT_MS)) {
    let differences = await wrongAnswers(probes, ms);
    await checkWire(walk);
    if (differences.length === 0 && model.isWhole) {
      differences = await wrongReports(model).catch((error) => [`${error}`]);
    }
    if (differences.length === 0) break;
    console.log(`       not yet: ${differences[0]} (1 of ${differences.length})`);
    if (performance.now() > endMs) assertNone("The cluster differs from the model", differences);
  }
  assertNone("Hosts have refused honest frames", await refusals(model));
  counts.checks++;
  counts.probes += probes.length;
  if (model.isWhole) walk.mayRefuse = false;
  walk.note(`# ${probes.length} probes are right`);
}

/** Asserts that the capture has no cleartext of an encrypted network so far. */
export async function checkWire({ wire }: Walk): Promise<void> {
  assert(!await wire?.contains(SECRET), "a packet of an encrypted network was sent in the clear");
}

export function assertNone(title: string, differences: readonly string[]): void {
  const lines = [`${title} (${differences.length}):`, ...differences.slice(0, LISTED)];
  assert(differences.length === 0, lines.join("\n  "));
}

async function refusals(model: Model): Promise<string[]> {
  model.noteMoves();
  const moves = model.moves.flatMap(({ host, ...endpoint }) =>
    [endpoint.ip, ...ipv6Of(endpoint)].map((address) => ({
      address,
      sender: model.addressOf(host),
    }))
  );
  const found = await Promise.all(model.present.map((host) => unexplainedRefusals(host, moves)));
  if (model.isWhole) {
    model.moves = [];
    await Promise.all(model.hosts.map(watchRefusals));
  }
  return found.flat();
}

/** What the program says about itself, where that is not what the model says. */
async function wrongReports(model: Model): Promise<string[]> {
  const ofHosts = model.hosts.map(async (host) => [
    ...await wrongNotices(model, host),
    ...(await host.plan()).map((line) => `agent plan on ${host.name} has: ${line}`),
  ]);
  return (await Promise.all([...ofHosts, wrongEndpoints(model)])).flat();
}

/** The titles of the faults that the users' own commands have made. */
function dueNotices(model: Model): string[] {
  return [
    ...model.routes.filter((route) => !model.routerOf(route))
      .map(({ network, to }) => `${network.name} cannot reach ${to.prefix}`),
    ...model.networks.flatMap((network) => {
      const down = network.services.filter((one) =>
        model.passing(one, model.named(network, one.name)).length === 0
      )
        .map(({ name }) => `${name}.${network.name}`).sort();
      return down.length > 0 ? `No replica of ${down.join(" and ")} is ready` : [];
    }),
  ];
}

async function wrongNotices(model: Model, host: ClusterHost): Promise<string[]> {
  const items: { notices: { tone: string; title: string; text: string }[] }[] =
    JSON.parse((await host.agent("doctor", "--json")).stdout).items;
  const notices = items.flatMap((item) => item.notices);
  const due = model.managers.includes(host) ? dueNotices(model) : [];
  return [
    ...notices.filter(({ tone, title }) => tone === "bad" && !due.includes(title))
      .map(({ title, text }) => `agent doctor on ${host.name} says: ${title}: ${text}`),
    ...due.filter((title) => !notices.some((notice) => notice.title === title))
      .map((title) => `agent doctor on ${host.name} does not say: ${title}`),
  ];
}

interface Listed {
  readonly ip: string;
  readonly name: string | null;
  readonly aliases: readonly string[];
  readonly attachment?: string;
  readonly isSpare?: boolean;
}

async function wrongEndpoints({ managers, endpoints, tunnel }: Model): Promise<string[]> {
  // Docker may give a container its short ID as an alias.
  const isChosen = (alias: string): boolean => !/^[0-9a-f]{12}$/.test(alias);
  const line = ({ ip, name, aliases, attachment = "attached" }: Listed): string =>
    `${ip} ${name || "-"} [${aliases.filter(isChosen).sort()}] ${attachment}`;
  const { items } = await managers[0].socket.get<{ items: Listed[] }>("/v1/endpoints?limit=1000");
  const listed = new Set(items.filter(({ isSpare }) => !isSpare).map(line));
  const tunnels = tunnel ? [{ ip: tunnel.ip, name: DEVICE_ENDPOINT, aliases: [] }] : [];
  return [...listed.symmetricDifference(new Set([...endpoints, ...tunnels].map(line)))]
    .map((text) => `agent endpoint ls ${listed.has(text) ? "has" : "lacks"}: ${text}`);
}

/** Asserts that the agent has logged no error, except those that are `expected`. */
export function checkLog(host: ClusterHost, expected?: RegExp): void {
  const errors = host.log(Infinity).split("\n").filter((line) =>
    /"level":"error"|Uncaught|TypeError|RangeError|InvariantError|panic/.test(line) &&
    !line.includes("was removed from the cluster") && !expected?.test(line)
  );
  assertNone(`The log of ${host.name} has errors`, errors);
}

/** Waits until the changes have made each kernel what a full pass would make it. The wait is shorter than the time between two audits. */
export async function checkPlans({ model }: Walk): Promise<void> {
  for (const host of model.online) {
    await waitFor(`an empty plan on ${host.name}`, async () => {
      assert.deepEqual(await host.plan(), []);
      return true;
    }, 15_000);
  }
}
