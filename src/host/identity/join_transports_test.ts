// needs: root
/** Hosts behind a firewall that drops ESP, with the real leader, API and agents. Only the raw sockets are simulated. */
import assert from "node:assert/strict";
import { pause, socketAddress } from "../../base/mod.ts";
import { realClock } from "../../base/testing/clock.ts";
import { type ProbeSockets, TransportProbes } from "../../lib/probe/mod.ts";
import { systemRandom } from "../../lib/sys/mod.ts";
import { commit } from "../../manager/cluster/testing/plane.ts";
import type { NodeFacts } from "../../model/mod.ts";
import { CARRIER_PORT, Level, OWN_LEVEL, siteOf, UNTRIED } from "../../protocol/mod.ts";
import type { JoinClusterOptions } from "../mod.ts";
import { JoinableManager, type TestHost } from "../testing/cluster.ts";
import { publicSiteWarnings } from "./join_place.ts";

const ABLE = { featureLevel: OWN_LEVEL, encryption: "ok" };

/** A manager named `first`, and hosts that join it through one firewall. */
class Cloud implements AsyncDisposable {
  manager: JoinableManager;
  readonly dropped = new Set(["esp"]);
  /** The transport of each probe and reply. */
  readonly sent: string[] = [];
  /** What the last join has printed. */
  said = "";
  readonly #sockets = new Set<{ transport: string; receive(packet, from, to): void }>();

  static async start(featureLevel = OWN_LEVEL): Promise<Cloud> {
    const cloud = new Cloud();
    const facts = { ...ABLE, featureLevel };
    cloud.manager = await JoinableManager.start({ facts });
    const own = cloud.manager.own({ transportProbes: () => cloud.#probes() });
    own.facts = { ...own.facts, ...facts };
    await cloud.#untilReported(own);
    return cloud;
  }

  get state() {
    return this.manager.plane.state;
  }

  /** The site of each member, with `!` if ESP is known to be blocked. */
  get sites(): string {
    return [...this.state.nodes.values()]
      .map((node) => `${node.facts.hostname}:${siteOf(node)}${node.blockedEsp ? "!" : ""}`)
      .sort().join(" ");
  }

  async join(name: string, more: Partial<JoinClusterOptions> = {}, facts: Partial<NodeFacts> = {}) {
    this.said = "";
    const host = await this.manager.join(name, {
      facts: { ...ABLE, ...facts },
      transportProbes: () => this.#probes(),
    }, { onStep: (step) => this.said += `${step}\n`, ...more });
    await this.#untilReported(host);
    return host;
  }

  /** Creates an encrypted network as the API does, and returns the notes. */
  async encrypt(name = "shop"): Promise<string> {
    const { id } = await this.manager.cluster.encrypted(name);
    return (await this.manager.plane.leader().moveHostsWithoutEsp(id)).join("\n");
  }

  update({ record }: TestHost, body: object) {
    const { plane, cluster } = this.manager;
    const command = { kind: "node.update", body: { id: record.nodeId, ...body } } as const;
    return commit(plane, cluster.manager, command);
  }

  async #untilReported({ record: { nodeId }, facts }: TestHost): Promise<void> {
    const isReported = () =>
      this.manager.plane.leader().peek().liveness(nodeId).alive &&
      this.state.nodes.get(nodeId)?.facts.encryption === facts.encryption;
    while (!isReported()) await pause(realClock, 5);
  }

  #probes(): TransportProbes {
    const open = (transport: string, own: string | null, listener) => {
      const socket = {
        transport,
        receive: (packet, from, to) => (own ?? to) === to && listener(packet, from, to),
      };
      this.#sockets.add(socket);
      const send = (packet, { host, port }, from) => {
        this.sent.push(transport);
        for (const other of this.dropped.has(transport) ? [] : this.#sockets) {
          if (other.transport !== transport) continue;
          queueMicrotask(() => other.receive(packet, socketAddress(own ?? from, port), host));
        }
        return true;
      };
      return { send, close: () => void this.#sockets.delete(socket) };
    };
    const sockets: ProbeSockets = {
      openEsp: ({ address }, listener) => open("esp", `${address}`, listener),
      openSharedPort: (_, listener) => open("udp", null, listener),
    };
    const ports = { clock: realClock, random: systemRandom };
    return new TransportProbes({ sockets, udpPort: CARRIER_PORT, ...ports });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.manager[Symbol.asyncDispose]();
  }
}

const COMMAND = /run on a manager: agent node update two --new-site two$/m;

Deno.test("where ESP passes, a host shares the site, and no other probe is sent", async () => {
  await using cloud = await Cloud.start();
  cloud.dropped.clear();
  assert.equal(await cloud.encrypt(), "");
  await cloud.join("two", { tryEncryption: () => assert.fail("IPsec is tried") });
  assert.equal(cloud.sites, "first:default two:default");
  assert.deepEqual([...new Set(cloud.sent)], ["esp"]);
  assert.doesNotMatch(cloud.said, /ESP/);
});

Deno.test("a host without ESP moves only when an encrypted network is created", async () => {
  await using cloud = await Cloud.start();
  await cloud.manager.cluster.network("plain");
  await Promise.all([cloud.join("two"), cloud.join("three")]);
  assert.doesNotMatch(cloud.said, /ESP|Warning/);
  assert.equal(cloud.sites, "first:default three:default! two:default!");

  await cloud.manager.cluster.encrypted("shop");
  const { id } = cloud.state.networkByName("shop");
  const move = () => cloud.manager.plane.leader().moveHostsWithoutEsp(id);
  const notes = await move();
  assert.equal(cloud.sites, "first:default three:three two:two");
  assert.match(notes.join("\n"), /two now has a site of its own.*node update two --site default$/m);
  assert.deepEqual(await move(), notes, "a repeated request gets the same notes");

  await cloud.join("four");
  assert.match(cloud.said, /ESP .* four now has a site of its own.*update four --site default$/m);
  assert.equal(cloud.sites, "first:default four:four three:three two:two");
});

Deno.test("a limited operator's network neither moves nor names a host outside its grant", async () => {
  await using cloud = await Cloud.start();
  await Promise.all([cloud.join("two"), cloud.join("three")]);
  const { id } = await cloud.manager.cluster.encrypted("pr-1");
  const grant = { ids: [cloud.state.nodeByName("two").id], labels: {} };
  const notes = await cloud.manager.plane.leader().moveHostsWithoutEsp(id, grant);
  assert.equal(cloud.sites, "first:default three:default! two:two");
  assert.doesNotMatch(notes.join(), /three/);
});

Deno.test("a host stays, and is cleared, if ESP passes by the time it is needed", async () => {
  await using cloud = await Cloud.start();
  await cloud.join("two");
  assert.equal(cloud.sites, "first:default two:default!");
  cloud.dropped.clear();
  assert.equal(await cloud.encrypt(), "");
  assert.equal(cloud.sites, "first:default two:default");
});

async function publishIngressPort({ manager: { cluster } }: Cloud): Promise<void> {
  const port = { mode: "ingress", protocol: "tcp", hostAddress: null, hostPort: 80, port: 80 };
  const { id } = await cluster.network("plain");
  await cluster.endpoint(id, cluster.founded.nodeId, "web", { ports: [port] });
}

const OBSTACLES: Record<string, (cloud: Cloud, two: TestHost) => Promise<unknown> | unknown> = {
  "it cannot reach UDP port 19998 of first": (cloud) => cloud.dropped.add("udp"),
  "its site was chosen explicitly": (cloud, two) => cloud.update(two, { site: "default" }),
  "it has endpoints": async ({ manager: { cluster } }, two) =>
    await cluster.endpoint((await cluster.network("plain")).id, two.record.nodeId),
  "encryption is not available on old": ({ manager }) => manager.cluster.member("old"),
  "it has routes or a device tunnel": async ({ manager: { cluster, plane } }, two) => {
    const { id: networkId } = await cluster.network("plain");
    const body = { networkId, prefix: "192.168.7.0/24", nodeId: two.record.nodeId, via: null };
    await commit(plane, cluster.manager, { kind: "route.add", body });
  },
  "the cluster has ingress ports": publishIngressPort,
};

for (const [obstacle, cause] of Object.entries(OBSTACLES)) {
  Deno.test(`a creation warns and moves nothing if ${obstacle}`, async () => {
    await using cloud = await Cloud.start();
    const two = await cloud.join("two");
    await cause(cloud, two);
    const notes = await cloud.encrypt();
    assert(notes.includes(`not moved automatically, because ${obstacle}`), notes);
    assert.match(notes, COMMAND);
    assert.match(cloud.sites, /two:default!/);
    if (cloud.dropped.has("udp")) return;
    // The obstacle may also arise while the leader probes.
    const move = cloud.update(two, { esp: "blocked", site: "two" });
    await assert.rejects(move, { message: obstacle });
  });
}

Deno.test("a creation does not move the host of a device tunnel", async () => {
  await using cloud = await Cloud.start();
  const { nodeId } = (await cloud.join("two")).record;
  const { cluster, plane } = cloud.manager;
  const { id: networkId } = await cluster.encrypted("office");
  const keys = plane.leader().newWireGuardKeys();
  const body = { networkId, nodeId, publicHost: "vpn.example.com", keys };
  await commit(plane, cluster.manager, { kind: "devices.enable", body });
  assert.match(await cloud.encrypt(), /because it has routes or a device tunnel/);
  assert.equal(cloud.sites, "first:default two:default!");
});

Deno.test("a creation does not move a host of a spoke, even if nobody named its site", async () => {
  await using cloud = await Cloud.start();
  const two = await cloud.join("two");
  await cloud.join("three");
  const { cluster, plane } = cloud.manager;
  for (
    const command of [
      { kind: "node.update", body: { id: cluster.founded.nodeId, site: "hub" } },
      { kind: "site.update", body: { site: "default", isSpoke: true } },
    ]
  ) await commit(plane, cluster.manager, command);
  assert.match(await cloud.encrypt(), /because it is in a spoke/);
  const move = cloud.update(two, { esp: "blocked", site: "two" });
  await assert.rejects(move, { message: "it is in a spoke" });
  assert.equal(cloud.sites, "first:hub three:default! two:default!");
});

Deno.test("a joining host gets its own site despite an ingress port, and hears that it serves the port", async () => {
  await using cloud = await Cloud.start();
  await cloud.encrypt();
  await publishIngressPort(cloud);
  await cloud.join("two");
  assert.match(cloud.said, /This host serves the cluster's ingress ports/);
  assert.equal(cloud.sites, "first:default two:two");
});

Deno.test("a member whose agent has not started yet does not keep a joining host from its own site", async () => {
  await using cloud = await Cloud.start();
  await cloud.encrypt();
  await cloud.manager.cluster.member("starting", "worker", { ...ABLE, encryption: UNTRIED });
  await cloud.join("two");
  assert.equal(cloud.sites, "first:default starting:default two:two");
});

Deno.test("a move into a site tests ESP, and names the encrypted traffic that it would stop", async () => {
  await using cloud = await Cloud.start();
  const two = await cloud.join("two", { place: { site: "two", newSite: true } });
  const { cluster, plane } = cloud.manager;
  const test = (site = "default") => plane.leader().testMove(cloud.state.nodeByName("two"), site);
  assert.deepEqual(await test(), { isEspBlocked: true, warnings: [] });

  await cluster.endpoint((await cluster.encrypted("shop")).id, two.record.nodeId);
  const { warnings: [warning] } = await test();
  assert.match(warning, /blocked between two and first.*stops its encrypted traffic.* on shop\./);
  assert.match(warning, COMMAND);
  assert.deepEqual(await test("new"), { isEspBlocked: false, warnings: [] });
  cloud.dropped.clear();
  assert.deepEqual(await test(), { isEspBlocked: false, warnings: [] });
  assert.equal(cloud.sites, "first:default two:two");
});

Deno.test("a move whose ESP cannot be tested is not taken to be safe", async () => {
  await using cloud = await Cloud.start();
  const { cluster, plane } = cloud.manager;
  const { id } = await cluster.encrypted("shop");
  const two = await cloud.join("two");
  await cluster.endpoint(id, two.record.nodeId);
  await cloud.join("old", { place: { site: "old", newSite: true } }, {
    featureLevel: Level.unattended,
  });
  const { warnings } = await plane.leader().testMove(cloud.state.nodeByName("two"), "old");
  assert.match(warnings.join(), /could not be tested between two and the site old.* on shop\./);
});

Deno.test("a join that cannot have a site of its own succeeds with a warning", async () => {
  const cases: [RegExp, Partial<JoinClusterOptions>, string?][] = [
    [/its site was chosen explicitly/, { place: { site: "default" } }],
    [/cannot have a site of its own: no esp4/, { tryEncryption: () => Promise.resolve("no esp4") }],
    [/cannot have a site of its own: it cannot reach UDP port 19998/, {}, "udp"],
  ];
  await Promise.all(cases.map(async ([reason, more, dropped = "esp"]) => {
    await using cloud = await Cloud.start();
    await cloud.encrypt();
    cloud.dropped.add(dropped);
    await cloud.join("two", more);
    assert.match(cloud.said, reason);
    assert.match(cloud.said, COMMAND);
    assert.equal(cloud.sites, "first:default two:default!");
  }));
});

Deno.test("a host that answers no ESP probes, or joins an older cluster, is not tested", async () => {
  for (const level of [OWN_LEVEL, Level.unattended]) {
    await using cloud = await Cloud.start(level);
    await cloud.encrypt();
    await cloud.join("two", level === OWN_LEVEL ? { transportProbes: undefined } : {});
    assert.deepEqual([cloud.sites, cloud.sent], ["first:default two:default", []]);
  }
});

Deno.test("a host that joins a leader of 0.7.0 warns about public addresses by itself", () => {
  const warningsOf = (manager: string, vtepAddress: string) =>
    publicSiteWarnings(
      { nodeId: "b", managers: [{ id: "a", address: manager }] },
      { hostname: "two", vtepAddress },
    ).join();
  assert.match(warningsOf("[3fff:1::2]:7443", "3fff:2::2"), /not encrypted.*--new-site two$/);
  assert.equal(warningsOf("[3fff:1::2]:7443", "fd00::2"), "");
  assert.equal(warningsOf("192.0.2.1:7443", "192.0.2.2"), "");
});
