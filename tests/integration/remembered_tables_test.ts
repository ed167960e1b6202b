// needs: root netns nft
import assert from "node:assert/strict";
import { Cidr, IpAddress } from "../../src/base/mod.ts";
import { type Namespace, RememberedTables } from "../../src/kernel/access/mod.ts";
import { changeNftTable, type NftTable, packetField } from "../../src/lib/netlink/mod.ts";
import { Watcher } from "../../src/lib/sys/mod.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { TestHost } from "./overlay/overlay_host.ts";
import { run } from "./overlay/overlay_lab.ts";

const NAME = `remembered-${Deno.pid}`;
const TABLE = { family: "ip", name: "kept" } as const;

const nft = (command: string) => run(`ip netns exec ${NAME} nft ${command}`);

function tableOf(addresses: readonly string[], closed = "10.1.0.0/16"): NftTable {
  const elements = addresses.map((address) => [IpAddress.parse(address)]);
  const rules = [[{ field: packetField.ipDaddr, is: Cidr.parse(closed) }, "drop"] as const];
  return {
    ...TABLE,
    sets: [{ name: "allowed", key: ["ipv4_addr"], counting: false, elements }],
    chains: [{ name: "output", hook: "output", priority: 0, rules }],
  };
}

/** Counts the datagrams that are sent on this thread. Only reads are. */
class CountingHost extends TestHost {
  reads = 0;

  override openNftTransport(namespace: Namespace) {
    const transport = super.openNftTransport(namespace);
    const send = transport.send.bind(transport);
    transport.send = (datagram) => {
      this.reads++;
      send(datagram);
    };
    return transport;
  }
}

async function withTables(
  test: (tables: RememberedTables, host: CountingHost) => Promise<void>,
): Promise<void> {
  await run(`ip netns add ${NAME}`);
  await using watcher = new Watcher();
  const host = new CountingHost(`/run/netns/${NAME}`, NAME, watcher);
  const namespace = host.openHostNamespace();
  const tables = new RememberedTables(host, namespace, [TABLE], () => {});
  try {
    await tables.commit(tables.plan(tableOf(["10.0.0.1", "10.0.0.2", "10.0.0.2"])));
    await test(tables, host);
  } finally {
    tables.close();
    namespace.close();
    await run(`ip netns delete ${NAME}`);
  }
}

Deno.test("a table that no other program has changed is not read again", () =>
  withTables(async (tables, host) => {
    host.reads = 0;
    const next = tableOf(["10.0.0.1", "10.0.0.3"]);
    await tables.commit(tables.plan(next));
    assert.deepEqual(tables.plan(tableOf(["10.0.0.1", "10.0.0.3"])), []);
    assert.equal(host.reads, 0);
    assert.deepEqual(changeNftTable(tables.connection, next), []);

    await tables.commit(tables.plan(tableOf([], "10.2.0.0/16")));
    assert.match(await nft("list ruleset"), /ip daddr 10\.2\.0\.0\/16 drop/);
    await tables.commit(tables.planDeletion(TABLE));
    host.reads = 0;
    assert.deepEqual(tables.planDeletion(TABLE), []);
    assert.equal(host.reads, 0);
    assert.equal(await nft("list ruleset"), "");
  }));

Deno.test("a table is read again after a change by hand, a failure, or a plan that was not done", () =>
  withTables(async (tables) => {
    const table = tableOf(["10.0.0.1"]);
    assert.notDeepEqual(tables.plan(table), []);
    const plan = tables.plan(table);
    assert.notDeepEqual(plan, [], "the first plan was not done");
    await assert.rejects(tables.commit([...plan, ...plan]), /ENOENT|No such file/);
    assert.notDeepEqual(tables.plan(table), [], "the transaction has failed");
    await tables.commit(tables.plan(table));

    const byHand = async (command: string) => {
      tables.markRead();
      await nft(command);
      await waitFor("the notification", () => tables.isStale);
    };
    await byHand("flush chain ip kept output");
    await tables.commit(tables.plan(table));
    assert.match(await nft("list ruleset"), /drop/);

    const next = tableOf(["10.0.0.1", "10.0.0.4"]);
    const outdated = tables.plan(next);
    await byHand("flush chain ip kept output");
    await tables.commit(outdated);
    assert.notDeepEqual(tables.plan(next), [], "the change came between plan and commit");
  }));
