/** Rules in a real kernel, with reconcilers of this process. Two test files run this, one for each family of the table. */
import assert from "node:assert/strict";
import type { ProjectedRule, ProjectedRules, RuleEnd } from "../../../src/model/mod.ts";
import { UNTRIED } from "../../../src/protocol/mod.ts";
import { UdpSocket } from "../../lab/traffic/sockets.ts";
import { type Party, type TalkOptions, Talks } from "../../lab/traffic/talks.ts";
import { id, type Lab, type LabEndpoint, type LabNetwork, nodeOf, until } from "./overlay_lab.ts";

const ENDPOINTS = {
  web: { host: 1, number: 2, aliases: ["front"] },
  job: { host: 1, number: 3, aliases: ["front"] },
  db: { host: 2, number: 4 },
  cache: { host: 2, number: 5, aliases: ["front"] },
} as const;
type Name = keyof typeof ENDPOINTS;

const UDP = { protocol: "udp" } as const;

/** A rule whose id is its text. An end is `any`, a subnet or a name. */
export function rule(
  from: string,
  to: string,
  ports: string,
  more: Partial<ProjectedRule> = {},
): ProjectedRule {
  const end = (text: string): RuleEnd =>
    text === "any"
      ? { kind: "any" }
      : text.includes("/")
      ? { kind: "subnet", prefix: text }
      : { kind: "name", name: text };
  const [, first, last = first, protocol = "tcp"] =
    /^(?:(\d+)(?:-(\d+))?)?\/?(\w+)?$/.exec(ports) ?? [];
  return {
    id: `${from} ${to} ${ports}`,
    from: end(from),
    to: end(to),
    protocol: protocol as ProjectedRule["protocol"],
    ports: first === undefined ? [] : [{ first: Number(first), last: Number(last) }],
    ...more,
  };
}

/** The network `shop` on two hosts, with four workloads. */
export class Shop implements Disposable {
  readonly lab: Lab;
  readonly talks = new Talks();
  endpoints: readonly LabEndpoint[] = Object.entries(ENDPOINTS).map(([name, one]) => ({
    ...one,
    name,
    workload: name,
  }));
  more: Partial<LabNetwork> = {};

  private constructor(lab: Lab) {
    this.lab = lab;
  }

  static async make(lab: Lab): Promise<Shop> {
    for (const name of Object.keys(ENDPOINTS)) await lab.addWorkload(name);
    return new Shop(lab);
  }

  network(
    defaultAction: ProjectedRules["defaultAction"] | "allow",
    rules: readonly ProjectedRule[] = [],
  ): LabNetwork {
    const closed = defaultAction === "allow" ? {} : { rules: { defaultAction, rules } };
    return { name: "shop", endpoints: this.endpoints, ...closed, ...this.more };
  }

  async set(...args: Parameters<Shop["network"]>): Promise<void> {
    await this.lab.apply([1, 2], [this.network(...args)]);
    // The probe may wait for modules, and must not outlast the test.
    await until(
      "the probes of the gateway",
      () =>
        Promise.resolve(
          [1, 2].every((host) =>
            ![null, UNTRIED].includes(this.lab.reconciler(host).result.gateway)
          ),
        ),
    );
  }

  party(name: string): Party {
    return { name, netns: this.lab.path(name) };
  }

  talk(from: string, to: Name, port: number, options?: TalkOptions) {
    return this.talks.open(
      this.party(from),
      this.party(to),
      `10.64.0.${ENDPOINTS[to].number}`,
      port,
      options,
    );
  }

  async counts(host: number) {
    return await this.lab.reconciler(host).ruleCounts(id("network shop")) ??
      assert.fail("no counts");
  }

  /** The refused connections of a host, as lines. */
  async refused(host: number): Promise<string[]> {
    const { refused } = await this.counts(host);
    return refused.map((one) => `${one.source} ${one.destination} ${one.protocol} ${one.port}`)
      .sort();
  }

  nft(host: number, command: string): Promise<string> {
    return this.lab.in(this.lab.sandbox(host, "shop"), `nft '${command}'`);
  }

  [Symbol.dispose](): void {
    this.talks[Symbol.dispose]();
  }
}

async function kindsOfRules(lab: Lab): Promise<void> {
  using shop = await Shop.make(lab);
  shop.more = { routes: [{ prefix: "192.168.7.0/24", via: 5, isPods: true }] };
  await shop.set("deny", [
    rule("web", "db", "5432"),
    rule("web", "db", "5353/udp"),
    rule("front", "db", "7990-12400"),
    rule("front", "db", "81", { nodeIds: [nodeOf(2)] }),
    rule("10.64.0.2/31", "cache", "udp"),
    rule("any", "job", "80"),
    rule("job", "web", "icmp"),
    rule("web", "192.168.7.0/25", "any"),
    rule("192.168.7.128/25", "web", "25"),
  ]);
  await lab.in(
    lab.workload("cache"),
    "sh -c 'ip address add 192.168.7.1 dev lo; ip address add 192.168.7.200 dev lo; ip link set lo up'",
  );
  const { talks } = shop;
  const behind = (ip: string) => ({ source: { ip, port: 0 } });
  await talks.expect({
    pass: [
      shop.talk("web", "db", 5432),
      shop.talk("web", "db", 5353, { ...UDP, bytes: 4000 }),
      ...[7990, 8000, 8191, 8192, 12287, 12400].map((port) => shop.talk("job", "db", port)),
      shop.talk("cache", "db", 81),
      shop.talk("job", "cache", 9, UDP),
      shop.talk("db", "job", 80),
      shop.talk("cache", "job", 80, behind("192.168.7.1")),
      talks.open(shop.party("web"), shop.party("cache"), "192.168.7.1", 22),
      shop.talk("cache", "web", 25, behind("192.168.7.200")),
    ],
    stop: [
      shop.talk("web", "db", 5432, UDP),
      shop.talk("web", "db", 5354, { ...UDP, bytes: 4000 }),
      shop.talk("job", "db", 5432),
      ...[7989, 12401].map((port) => shop.talk("job", "db", port)),
      shop.talk("web", "db", 81),
      shop.talk("db", "cache", 9, UDP),
      shop.talk("job", "cache", 9),
      // The name of a router does not stand for what is behind it.
      shop.talk("cache", "db", 8000, behind("192.168.7.1")),
      shop.talk("cache", "web", 25),
      shop.talk("cache", "web", 25, behind("192.168.7.1")),
      talks.open(shop.party("web"), shop.party("cache"), "192.168.7.200", 22),
      // A server's port gives no right to its clients.
      shop.talk("db", "web", 40_000, { source: { ip: "10.64.0.4", port: 9000 } }),
      shop.talk("db", "web", 40_000, { ...UDP, source: { ip: "10.64.0.4", port: 8001 } }),
    ],
  });
  assert.ok(await lab.reaches("job", "10.64.0.2"));
  const closed = talks.open(shop.party("web"), null, "10.64.0.5", 10, UDP);
  closed.say();
  await talks.until("the ICMP error of an allowed connection", () => closed.isRefused);
  assert.deepEqual(await lab.reconciler(1).plan(), []);
}

async function changes(lab: Lab): Promise<void> {
  using shop = await Shop.make(lab);
  const { talks } = shop;
  await shop.set("allow");
  assert.doesNotMatch(await shop.nft(1, "list tables"), /agent_rules/);
  const [pushed, asked, other] = [5432, 5432, 22].map((port) => shop.talk("web", "db", port));
  const datagrams = shop.talk("web", "db", 53, UDP);
  await talks.expect({ pass: [pushed, asked, other, datagrams] });

  // The servers speak first, so conntrack takes them for clients.
  const toDb = [rule("web", "db", "5432"), rule("web", "db", "53/udp")];
  await shop.set("count");
  for (const talk of [pushed, other, datagrams]) talk.sayBack();
  await talks.until(
    "the servers' messages",
    () => [pushed, other, datagrams].every(({ heard }) => heard === 2),
  );
  assert.ok((await shop.refused(1)).includes("10.64.0.2 10.64.0.4 6 22"));
  await shop.set("deny", toDb);
  pushed.sayBack();
  await talks.until("a server's message", () => pushed.heard === 3);
  await talks.expect({ pass: [pushed, asked, datagrams], stop: [other] });

  // The rule for the other way does not keep a connection.
  const back = rule("db", "web", "tcp");
  await shop.set("deny", [...toDb, back, rule("web", "db", "80")]);
  const [web, reverse] = [shop.talk("web", "db", 80), shop.talk("db", "web", 80)];
  await talks.expect({ pass: [web, reverse] });
  await shop.set("deny", [back]);
  web.sayBack();
  await talks.expect({ pass: [reverse], stop: [web, datagrams] });
  assert.equal(web.heard, 1);

  await shop.set("allow");
  await talks.expect({ pass: [shop.talk("job", "db", 22)] });
  assert.doesNotMatch(await shop.nft(1, "list tables"), /agent_rules/);
  assert.equal(await lab.reconciler(1).ruleCounts(id("network shop")), null);
  assert.deepEqual(await lab.reconciler(1).plan(), []);
}

async function halfClosed(lab: Lab): Promise<void> {
  using shop = await Shop.make(lab);
  await shop.set("deny", [rule("web", "db", "7000")]);
  const talk = shop.talk("web", "db", 7000);
  await shop.talks.expect({ pass: [talk] });
  talk.closeHalf();
  for (const host of [1, 2]) {
    // Until the server acknowledges the FIN, a shorter timeout holds.
    await until(
      `host${host} keeps the connection for an hour`,
      async () =>
        / 3[56]\d\d CLOSE_WAIT/.test(
          await lab.in(lab.sandbox(host, "shop"), "conntrack -L -p tcp"),
        ),
    );
  }
}

async function counts(lab: Lab): Promise<void> {
  using shop = await Shop.make(lab);
  const rules = [rule("web", "db", "5432"), rule("web", "job", "80")];
  await shop.set("count", rules);
  const all = [
    shop.talk("web", "db", 5432),
    shop.talk("web", "db", 5432),
    shop.talk("web", "job", 80),
    shop.talk("job", "db", 53, UDP),
  ];
  await shop.talks.expect({ pass: all });
  assert.ok(await lab.reaches("web", "10.64.0.4"));
  const check = async () => {
    await shop.talks.expect({ pass: all });
    const { countedForMs, ...counted } = await shop.counts(1);
    assert.deepEqual(counted, { allowed: { "web job 80": 1 }, refused: [], refusedCount: 0 });
    // This lab has no state directory, so the time begins anew at a restart.
    assert.ok(countedForMs > 0);
    const { allowed, refusedCount } = await shop.counts(2);
    assert.deepEqual([allowed, refusedCount], [{ "web db 5432": 2 }, 2]);
    assert.deepEqual(await shop.refused(2), [
      "10.64.0.2 10.64.0.4 1 null",
      "10.64.0.3 10.64.0.4 17 53",
    ]);
  };
  await check();
  await shop.set("count", [...rules, rule("10.64.0.0/30", "front", "1-1000/udp")]);
  await check();
  for (const host of [1, 2]) {
    await lab.reconciler(host).close();
    lab.start(host);
  }
  await shop.set("count", rules);
  await check();

  // The address of job passes to a different name.
  shop.endpoints = shop.endpoints.map((one) => one.name === "job" ? { ...one, name: "mail" } : one);
  await shop.set("count", rules);
  assert.deepEqual(await shop.refused(2), ["10.64.0.2 10.64.0.4 1 null"]);

  await lab.reconciler(1).close();
  lab.start(1);
  await shop.set("allow");
  assert.doesNotMatch(await shop.nft(1, "list tables"), /agent_rules/);
}

async function groups(lab: Lab): Promise<void> {
  using shop = await Shop.make(lab);
  using stack = new DisposableStack();
  shop.more = { multicast: { packetsPerSecond: 1000 } };
  await shop.set("deny", [rule("web", "224.0.0.0/24", "5353/udp")]);
  const socketOf = (name: string) =>
    stack.use(UdpSocket.open(lab.path(name), { ip: "0.0.0.0", port: 5353 }));
  const [web, job, db, cache] = Object.keys(ENDPOINTS).map(socketOf);
  // Every interface is in this group. Each sender hears itself, too.
  for (const sender of [db, web, web]) assert.ok(sender.send(new Uint8Array(1), "224.0.0.1", 5353));
  assert.deepEqual([web.count(2), job.count(2), db.count(3), cache.count(2)], [2, 2, 3, 2]);
  const [one, two] = [await shop.counts(1), await shop.counts(2)];
  assert.deepEqual([Object.values(one.allowed), one.refusedCount], [[1], 0]);
  assert.deepEqual([two.allowed, two.refusedCount], [{}, 1]);
}

async function scan(lab: Lab): Promise<void> {
  using shop = await Shop.make(lab);
  await shop.set("deny");
  using scanner = UdpSocket.open(lab.path("job"));
  for (let port = 1; port <= 3000; port++) scanner.send(new Uint8Array(1), "10.64.0.4", port);
  const late = shop.talk("web", "db", 5432, UDP);
  await until("there is room for a different source", async () => {
    for (let times = 0; times < 2; times++) late.say();
    return (await shop.refused(1)).includes("10.64.0.2 10.64.0.4 17 5432");
  });
  assert.ok((await shop.counts(1)).refusedCount > 2048);
}

async function damage(lab: Lab): Promise<void> {
  using shop = await Shop.make(lab);
  const rules = [rule("web", "job", "80")];
  await shop.set("deny", rules);
  const allowed = shop.talk("web", "job", 80);
  const table = /\w+ agent_rules/.exec(await shop.nft(1, "list tables"))?.[0];
  const list = async () =>
    (await shop.nft(1, `list chain ${table} forward`)).replace(/flags.*/, "");
  const right = await list();
  await shop.nft(1, "flush ruleset");
  await until("the table is back", async () => await list().catch(() => "") === right);
  await lab.reconciler(1).settled();
  await shop.talks.expect({ pass: [allowed], stop: [shop.talk("job", "web", 80)] });
  if (table?.startsWith("inet")) {
    const sysctl = (more: string) =>
      lab.in(lab.sandbox(1, "shop"), `sysctl -n net.bridge.bridge-nf-call-iptables${more}`);
    await sysctl("=0");
    await until("packets reach the table again", async () => await sysctl("") === "1\n");
  }
  // Without an agent, the table has no owner on any kernel.
  for (
    const command of [
      "flush ruleset",
      `insert rule ${table} forward tcp dport { 80, 81 } accept`,
      `add chain ${table} forward { type filter hook forward priority 0; policy accept; }; flush chain ${table} forward`,
      `flush map ${table} ports`,
    ]
  ) {
    await lab.reconciler(1).close();
    await shop.nft(1, command);
    const meanwhile = shop.talk("job", "web", 80);
    if (command === "flush ruleset") {
      // The other host still decides.
      await shop.talks.expect({
        pass: [meanwhile],
        stop: [shop.talk("job", "db", 80), shop.talk("db", "job", 80)],
      });
    }
    lab.start(1);
    await shop.set("deny", rules);
    await shop.talks.expect({ pass: [allowed], stop: [meanwhile] });
    assert.deepEqual(await lab.reconciler(1).plan(), []);
  }
}

/** The tests, by their names. */
export const RULES_TESTS: Readonly<Record<string, (lab: Lab) => Promise<void>>> = {
  "rules allow names, aliases, subnets, ranges of ports and related ICMP, and nothing else":
    kindsOfRules,
  "a connection lasts as long as a rule allows it, also one that is older than the rules": changes,
  "a client that has closed its half may wait an hour for the answer": halfClosed,
  "each connection counts once, and counts outlast changes and restarts": counts,
  "multicast needs a rule to its group, and counts on the sender's host": groups,
  "the set of refused connections gets room again after a scan of ports": scan,
  "a table of rules that was flushed or changed is restored, and ends what came through": damage,
};
