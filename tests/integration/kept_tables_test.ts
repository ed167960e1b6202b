// needs: root netns nft
import assert from "node:assert/strict";
import { Cidr, IpAddress, Slicer } from "../../src/base/mod.ts";
import { KeptTables, type Namespace } from "../../src/kernel/access/mod.ts";
import {
  changeNftTable,
  findNftDifference,
  type NftTable,
  packetField,
  prefixSet,
} from "../../src/lib/netlink/mod.ts";
import { systemClock, Watcher } from "../../src/lib/sys/mod.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { TestHost } from "./overlay/overlay_host.ts";
import { run } from "./overlay/overlay_lab.ts";

const NAME = `kept-${Deno.pid}`;
const TABLE = { family: "ip", name: "kept" } as const;
const OTHER = { family: "ip6", name: "kept", sets: [], chains: [] } as const;

const nft = (command: string) => run(`ip netns exec ${NAME} nft '${command}'`);
const ping = () => run(`ip netns exec ${NAME} ping -q -c 1 -W 2 127.0.0.1`);

function tableOf(
  addresses: readonly string[],
  { closed = "10.1.0.0/16", range = "10.8.0.0/16" } = {},
): NftTable {
  const elements = addresses.map((address) => [IpAddress.parse(address)]);
  const fields = [packetField.ipDaddr];
  const rules = [
    [{ fields, in: "allowed" }, "counter"],
    [{ fields, countIn: "seen" }],
    [{ field: packetField.ipDaddr, is: Cidr.parse(closed) }, "drop"],
    [{ fields, in: "ranges" }, "drop"],
  ];
  return {
    ...TABLE,
    sets: [
      prefixSet("ranges", [Cidr.parse(range)]),
      { name: "allowed", key: ["ipv4_addr"], counting: true, elements },
      { name: "seen", key: ["ipv4_addr"], counting: false, maxElements: 8, elements: [] },
    ],
    chains: [{ name: "output", hook: "output", priority: 0, rules }],
  };
}

const FIRST = tableOf(["127.0.0.1", "10.0.0.2", "10.0.0.2"]);

/** Counts the datagrams that are sent on this thread. Only reads are. */
class CountingHost extends TestHost {
  reads = 0;
  /** Runs once, before the next transaction. */
  beforeCommit: (() => Promise<void>) | null = null;

  override openNftTransport(namespace: Namespace) {
    const transport = super.openNftTransport(namespace);
    const send = transport.send.bind(transport);
    const sendOffThread = transport.sendOffThread.bind(transport);
    transport.send = (datagram) => {
      this.reads++;
      send(datagram);
    };
    transport.sendOffThread = async (datagram) => {
      const [action, copy] = [this.beforeCommit, datagram.slice()];
      this.beforeCommit = null;
      await action?.();
      await sendOffThread(copy);
    };
    return transport;
  }
}

async function withTables(
  test: (tables: KeptTables, host: CountingHost) => Promise<void>,
): Promise<void> {
  await run(`ip netns add ${NAME}; ip -n ${NAME} link set lo up`);
  await using watcher = new Watcher();
  const host = new CountingHost(`/run/netns/${NAME}`, NAME, watcher);
  const namespace = host.openHostNamespace();
  const slicer = new Slicer(systemClock);
  const tables = new KeptTables([TABLE, OTHER], { host, namespace, slicer, onNews: () => {} });
  try {
    assert.equal(await tables.set([FIRST]), "changed");
    await test(tables, host);
  } finally {
    tables.close();
    namespace.close();
    await run(`ip netns delete ${NAME}`);
  }
}

async function byHand(tables: KeptTables, command: string): Promise<void> {
  await nft(command);
  await waitFor("the notification", () => tables.isStale);
}

Deno.test("a table that no other program has changed is not read again", () =>
  withTables(async (tables, host) => {
    host.reads = 0;
    const next = tableOf(["10.0.0.1", "10.0.0.3"], { closed: "10.2.0.0/16" });
    assert.equal(await tables.set([next]), "changed");
    assert.equal(await tables.set([{ ...next }]), "right");
    assert.equal(host.reads, 0);
    assert.deepEqual(changeNftTable(tables.connection, next), []);

    host.reads = 0;
    assert.equal(await tables.set([]), "changed");
    assert.equal(await tables.set([]), "right");
    assert.equal(host.reads, 0);
    assert.equal(await nft("list ruleset"), "");
  }));

Deno.test("one more element is one request, and the dry run changes nothing", () =>
  withTables(async (tables) => {
    const before = await nft("list ruleset");
    const next = tableOf(["127.0.0.1", "10.0.0.2", "10.0.0.3"]);
    for (const isKnown of [true, false]) {
      if (!isKnown) tables.readAgain();
      for (const plan of [await tables.plan([next]), tables.planAtOnce([next])]) {
        assert.deepEqual(plan.map((one) => one.describe()), [
          "add elements of set allowed of table ip kept",
        ]);
      }
      assert.equal(tables.isStale, !isKnown);
    }
    assert.equal(await nft("list ruleset"), before);
  }));

Deno.test("a long map is made in parts, and a look finds two elements that have swapped their data", () =>
  withTables(async (tables) => {
    const elements = Array.from({ length: 1201 }, (_, port) => [port, port + 1]);
    const ports = { name: "ports", key: ["inet_service"], data: ["inet_service"], counting: false };
    const long = { ...TABLE, sets: [{ ...ports, elements }], chains: [] };
    tables.readAgain();
    assert.equal(await tables.set([long]), "changed");
    assert.deepEqual(changeNftTable(tables.connection, long), []);
    tables.readAgain();
    assert.equal(await tables.set([long]), "right");

    await byHand(
      tables,
      "delete element kept ports { 1, 2 }; add element kept ports { 1 : 3, 2 : 2 }",
    );
    assert.equal(await tables.set([long]), "repaired");
    assert.deepEqual(changeNftTable(tables.connection, long), []);
  }));

Deno.test("an element stays when only its second copy goes", () =>
  withTables(async (tables) => {
    const sets = FIRST.sets.map((set) => ({ ...set, elements: set.elements.slice(0, 2) }));
    assert.equal(await tables.set([{ ...FIRST, sets }]), "right");
  }));

Deno.test("counters and what rules have added outlast new elements, rules and ranges", () =>
  withTables(async (tables) => {
    await ping();
    await tables.set([tableOf(["127.0.0.1"])]);
    assert.match(await nft("list chain ip kept output"), /@allowed counter packets 2 /);
    for (const [at, isKnown] of [true, false].entries()) {
      const [closed, range] = [`10.2.${at}.0/24`, `10.8.${at}.0/24`];
      for (
        const table of [{ closed }, { closed, range }].map((one) => tableOf(["127.0.0.1"], one))
      ) {
        if (!isKnown) tables.readAgain();
        assert.equal(await tables.set([table]), "changed");
        assert.deepEqual(changeNftTable(tables.connection, table), []);
        assert.equal(findNftDifference(tables.connection, table), null);
      }
      for (const set of ["allowed", "seen"]) {
        assert.match(await nft(`list set ip kept ${set}`), /127\.0\.0\.1 counter packets 2 /);
      }
    }
  }));

Deno.test("a change by hand is repaired, also one that comes between plan and commit", () =>
  withTables(async (tables, host) => {
    const right = await nft("list ruleset");
    // The set of the second rule goes with that rule, so the kernel refuses to delete it in place.
    for (const damage of ["flush ruleset", "add rule ip kept output tcp dport { 1, 3 } drop"]) {
      await byHand(tables, damage);
      assert.equal(await tables.set([FIRST]), "repaired");
      assert.equal(await nft("list ruleset"), right);
    }
    await byHand(tables, "add rule ip kept output tcp dport { 1, 3 } drop");
    assert.equal(tables.setAtOnce([FIRST]), "repaired");
    assert.equal(await nft("list ruleset"), right);

    const next = tableOf(["10.0.0.4"]);
    host.beforeCommit = () => byHand(tables, "flush chain ip kept output");
    await tables.set([next]);
    assert.ok(tables.isStale);
    assert.equal(await tables.set([next]), "repaired");
  }));

Deno.test("a refused change keeps the counters if a look helps, and the table if nothing does", () =>
  withTables(async (tables, host) => {
    await ping();
    host.beforeCommit = () => byHand(tables, "delete element ip kept allowed { 10.0.0.2 }");
    const next = tableOf(["127.0.0.1", "10.0.0.5"]);
    assert.equal(await tables.set([next]), "changed");
    const ruleset = await nft("list ruleset");
    assert.match(ruleset, /10\.0\.0\.5 counter packets 0 [^]*127\.0\.0\.1 counter packets 2 /);

    await assert.rejects(tables.set([{ ...next, sets: [] }]), /ENOENT|No such file/);
    assert.equal(await nft("list ruleset"), ruleset);
    assert.equal(tables.isStale, false);
    assert.equal(await tables.set([next]), "right");
  }));

Deno.test("an element that was added at once stays as long as it is declared", () =>
  withTables(async (tables, host) => {
    tables.addAtOnce(TABLE, new Map([[FIRST.sets[1], [[IpAddress.parse("10.0.0.7")]]]]));
    assert.match(await nft("list ruleset"), /10\.0\.0\.7/);
    host.reads = 0;
    assert.deepEqual(await tables.plan([tableOf(["127.0.0.1", "10.0.0.2", "10.0.0.7"])]), []);
    assert.equal(await tables.set([FIRST]), "changed");
    assert.equal(host.reads, 0);
    assert.doesNotMatch(await nft("list ruleset"), /10\.0\.0\.7/);
  }));

Deno.test("a call that is limited to some tables leaves the others alone", () =>
  withTables(async (tables) => {
    await tables.set([OTHER], [OTHER]);
    assert.equal(await nft("list tables"), "table ip kept\ntable ip6 kept\n");
    await assert.rejects(tables.set([FIRST], [OTHER]), /one of the kept/);
    await tables.set([OTHER]);
    assert.equal(await nft("list tables"), "table ip6 kept\n");
  }));
