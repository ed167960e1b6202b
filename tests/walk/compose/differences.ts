/** Compares the worker with the model, by real connections and by what the kernel and dockerd show. It never asks the agent. */
import { observeDocker, portOf } from "./docker.ts";
import { OUTSIDE } from "./machines.ts";
import { type Container, EDGE, farNameOn, LOCAL, PREVIEWS, PROXY } from "./model.ts";
import { type Prober, SILENCE } from "./prober.ts";
import type { ComposeWalk } from "./walk.ts";

/** How long a connection that must fail waits for an answer. */
const SILENCE_MS = 200;

export interface Difference {
  readonly text: string;
  /** A fault of any of these containers explains it. */
  readonly needs: readonly string[];
}

/** A container that runs as it should, and what its namespace has. */
interface Live {
  readonly container: Container;
  /** The directory of its process. */
  readonly proc: string;
  readonly addresses: readonly string[];
}

const needsOf = (...containers: Container[]): string[] =>
  containers.flatMap(({ name, owner }) => owner ? [name, owner] : [name]);

/** One round of all comparisons. */
export async function findDifferences(
  walk: ComposeWalk,
  prober: Prober,
  timeoutMs: number,
): Promise<Difference[]> {
  const docker = await observeDocker(walk);
  const differences = [...dockerDifferences(walk, docker)];
  const live: Live[] = [];
  for (const container of walk.model.running) {
    const inspected = docker.containers.get(container.name);
    if (!inspected?.State.Running) continue;
    const proc = walk.host.lab.path(`/proc/${inspected.State.Pid}`);
    const trie = Deno.readTextFileSync(`${proc}/net/fib_trie`);
    const local = trie.matchAll(/([\d.]+)\n\s+\/32 host LOCAL/g).map(([, address]) => address);
    live.push({ container, proc, addresses: [...new Set(local)] });
    for (const text of namespaceDifferences(walk, live.at(-1), inspected)) {
      differences.push({ text: `${container.name} ${text}`, needs: needsOf(container) });
    }
  }
  const probes = [...probesOf(walk, live)];
  const answers = await prober.ask(
    probes.map((probe) => ({
      ...probe,
      timeoutMs: probe.right === SILENCE ? SILENCE_MS : timeoutMs,
    })),
  );
  walk.counts.probes += probes.length;
  for (const [at, { from, kind, to, port, right, needs }] of probes.entries()) {
    if (answers[at] === right) continue;
    const action = kind === "routes"
      ? "follows the shared labels"
      : `${kind === "resolve" ? "resolves" : "connects to"} ${to}${port ? `:${port}` : ""}`;
    differences.push({ text: `${from} ${action}: ${answers[at]}, and not ${right}`, needs });
  }
  return differences;
}

function* dockerDifferences({ model }: ComposeWalk, { containers, networks }) {
  for (const container of model.containers) {
    const { name, state } = container;
    const found = containers.get(name);
    const foundState = !found ? "absent" : found.State.Running ? "running" : "stopped";
    if (foundState !== state) {
      const text = `${name} is ${foundState}, and not ${state}. ${found?.State.Error ?? ""}`;
      yield { text, needs: state === "running" ? needsOf(container) : [] };
    }
    if (!model.hasLeader || model.lacksLabel || model.isOrphan(container)) continue;
    // Either of these would fail the next start, or lead it into a stranger's network.
    for (const [network, { NetworkID }] of Object.entries(found?.NetworkSettings.Networks ?? {})) {
      if (!container.networks.has(network)) {
        yield { text: `${name} is still configured for the network ${network}`, needs: [] };
      } else if (NetworkID && !networks.some(({ Id }) => Id === NetworkID)) {
        yield { text: `${name} is configured for a former network ${network}`, needs: [name] };
      }
    }
  }
  if (!model.hasLeader || model.lacksLabel) return;
  for (const name of [EDGE, ...PREVIEWS]) {
    const exists = networks.some(({ Name }) => Name === name);
    if (model.networks.has(name) ? !exists : exists && model.membersOf(name).length === 0) {
      yield { text: `Docker ${exists ? "still has" : "lacks"} the network ${name}`, needs: [] };
    }
  }
}

function* namespaceDifferences({ model }: ComposeWalk, live: Live, { State, Config }) {
  const { container, proc, addresses } = live;
  const seen = container.seen ??= { pid: State.Pid, addresses: new Map() };
  if (seen.pid !== State.Pid) yield "was restarted, which its user has not asked for";
  const unexplained = new Set(addresses.filter((address) => address.startsWith("10.64.")));
  for (const [name, { ip }] of model.networksOf(container)) {
    const address = addressOn(model.networks.get(name), live);
    unexplained.delete(address);
    if (address === undefined) yield `has no address on ${name}`;
    if (address === undefined || container.owner) continue;
    const right = ip ?? seen.addresses.get(name) ?? address;
    seen.addresses.set(name, right);
    if (address !== right) yield `has the address ${address} on ${name}, and not ${right}`;
  }
  for (const address of unexplained) yield `has the address ${address}, on none of its networks`;
  for (const line of Deno.readTextFileSync(`${proc}/root/etc/hosts`).split("\n")) {
    const [address, ...names] = line.split(/\s+/);
    if (names.includes(Config.Hostname) && !addresses.includes(address.replace("::ffff:", ""))) {
      yield `resolves its own hostname to ${address}, which it does not have`;
    }
  }
}

function addressOn(network, { addresses }: Live): string | undefined {
  return network && addresses.find((address) => address.startsWith(`${network.prefix}.`));
}

function* probesOf(walk: ComposeWalk, live: readonly Live[]) {
  const { model, host, outside } = walk;
  for (const one of live) {
    const { container } = one;
    if (model.isFlushed && model.networksOf(container).has(LOCAL)) continue;
    const right = model.hasEgress(container) ? "outside" : SILENCE;
    yield { ...from(one), kind: "connect", to: OUTSIDE, right };
    if (container.port === undefined) continue;
    yield {
      from: "the outside",
      netns: outside.lab.netns,
      kind: "connect",
      to: host.address,
      port: container.port,
      right: container.name,
      needs: needsOf(container),
    };
  }
  for (const network of model.networks.values()) {
    const members = live.filter(({ container }) => model.networksOf(container).has(network.name));
    yield* localProbes(walk, network, members);
    if (network.name !== LOCAL) yield* remoteProbes(walk, network, members);
  }
  // Without a leader, labels may be withheld. The proxies check at all times that none is wrong.
  const proxy = live.find(({ container }) => container.name === PROXY);
  if (proxy === undefined || !model.hasLeader) return;
  const sites = model.running.filter(({ networks }) => networks.has(EDGE));
  yield {
    ...from(proxy),
    kind: "routes",
    to: `${proxy.proc}/root/discovery`,
    right: sites.map(({ name }) => `${name}=${name}`).sort().join(" "),
    needs: needsOf(...sites),
  };
}

function from({ container, proc }: Live) {
  const netns = `${proc}/ns/net`;
  return { from: container.name, netns, nameServer: "127.0.0.11", needs: needsOf(container) };
}

/** The names of a container on a network. A sidecar answers at its owner's. */
function namesOn({ model }: ComposeWalk, network: string, container: Container): string[] {
  const { name, service, networks } = container.owner
    ? model.container(container.owner)
    : container;
  return [`${name}.${network}`, ...service ? [service] : [], ...networks.get(network).aliases];
}

/** Each member tries the names of the next one, and looks up a workload of the manager. */
function* localProbes(walk: ComposeWalk, { name, far }, members: readonly Live[]) {
  for (const [at, client] of members.entries()) {
    const { container: target } = members[(at + 1) % members.length];
    const needs = needsOf(client.container, target);
    for (const to of namesOn(walk, name, target)) {
      yield { ...from(client), kind: "name", to, port: portOf(target), right: target.name, needs };
    }
    if (far) yield { ...from(client), kind: "resolve", to: farNameOn(name), right: far.ip };
  }
}

/** The manager's workload reaches the members, and finds no other container. */
function* remoteProbes(walk: ComposeWalk, network, members: readonly Live[]) {
  const { model } = walk;
  const { name, prefix, far } = network;
  if (model.outage?.kind === "cut") return;
  const client = { from: farNameOn(name), netns: far.netns, nameServer: `${prefix}.1` };
  for (const member of members) {
    const { container } = member;
    const probe = { ...client, port: portOf(container), right: container.name };
    const needs = needsOf(container);
    const address = addressOn(network, member);
    const isKnown = model.outage?.kind !== "stopped" || !container.isUnannounced;
    if (address && isKnown) yield { ...probe, kind: "connect", to: address, needs };
    for (const to of model.hasLeader ? namesOn(walk, name, container) : []) {
      yield { ...probe, kind: "name", to, needs };
    }
  }
  for (const { name: other, networks, state } of model.hasLeader ? model.containers : []) {
    if (state === "running" && networks.has(name)) continue;
    yield { ...client, kind: "resolve", to: `${other}.${name}`, right: "no address", needs: [] };
  }
}
