// needs: root netns
import assert from "node:assert/strict";
import {
  changeNftElements,
  Connection,
  decodeNftNotifications,
  deleteNftTable,
  dumpNftElements,
  findNftDifference,
  NetlinkError,
  NFNLGRP_NFTABLES,
  type NftTable,
  packetField,
  replaceNftTable,
} from "../../src/lib/netlink/mod.ts";
import {
  createNamedNamespace,
  deleteNamedNamespace,
  openNetlinkSocket,
  Watcher,
} from "../../src/lib/sys/mod.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { run } from "./overlay/overlay_lab.ts";

const UDP = 17;
const ports = {
  name: "ports",
  key: ["inet_service"],
  counting: true,
  elements: [[20001]],
} as const;
const { l4proto, thDport } = packetField;
const TABLE: NftTable = {
  family: "inet",
  name: "guard",
  sets: [ports],
  chains: [{
    name: "out",
    hook: "postrouting",
    priority: 1000,
    rules: [[{ field: l4proto, is: UDP }, { fields: [thDport], in: "ports" }, "drop"]],
  }],
};

/** Runs a test in a new namespace, with the notifications about its tables. */
async function inNamespace(
  test: (kernel: { name: string; connection: Connection; received: string[] }) => Promise<void>,
): Promise<void> {
  const name = `nftables-test-${Deno.pid}`;
  const namespace = createNamedNamespace(name);
  await using watcher = new Watcher();
  const connection = new Connection(openNetlinkSocket({ family: "netfilter", namespace }));
  const received: string[] = [];
  watcher.subscribe(
    { family: "netfilter", namespace, namespaces: "own", groups: [NFNLGRP_NFTABLES] },
    {
      onDatagram: (datagram) => {
        for (const one of decodeNftNotifications(datagram)) {
          received.push(one.kind === "commit" ? `by ${one.processName}` : one.table.name);
        }
      },
      onOverrun: () => assert.fail("nothing was lost"),
    },
  );
  try {
    await test({ name, connection, received });
  } finally {
    connection.close();
    namespace.close();
    deleteNamedNamespace(name);
  }
}

const sanitized = { sanitizeOps: true, sanitizeResources: true };

Deno.test(
  "a table is replaced in one step, and every change by nft is found",
  sanitized,
  () =>
    inNamespace(async ({ name, connection, received }) => {
      const difference = () => findNftDifference(connection, TABLE);
      assert.equal(difference(), "missing: create table inet guard");
      connection.transact(replaceNftTable(TABLE));
      assert.equal(difference(), null);
      for (
        const change of [
          "flush ruleset",
          "delete table inet guard",
          "flush chain inet guard out",
          "add rule inet guard out udp dport 53 accept",
          "insert rule inet guard out accept",
          "add chain inet guard more",
          "add set inet guard more '{ type inet_service; }'",
          "add table inet guard '{ flags dormant; }'",
          "chain inet guard out '{ policy drop; }'",
        ]
      ) {
        received.length = 0;
        await run(`ip netns exec ${name} nft ${change}`);
        assert.notEqual(difference(), null, change);
        await waitFor(`a notification of: ${change}`, () => received.includes("by nft"));
        assert(received.includes("guard"), change);
        connection.transact(replaceNftTable(TABLE));
        assert.equal(difference(), null, change);
      }
    }),
);

Deno.test(
  "an element keeps its counter when others are added and removed",
  sanitized,
  () =>
    inNamespace(async ({ name, connection }) => {
      connection.transact(replaceNftTable(TABLE));
      await run(`ip -n ${name} link set lo up
      ip netns exec ${name} bash -c 'echo >/dev/udp/127.0.0.1/20001' || true`);
      const list = () => connection.dump(dumpNftElements(TABLE, ports)).flat();
      const change = (wanted: readonly number[]) =>
        changeNftElements(TABLE, ports, wanted.map((port) => [port]), list());
      assert.deepEqual(list(), [{ key: [20001], packets: 1n, bytes: 29n }]);
      const many = Array.from({ length: 2000 }, (_, number) => 20001 + number);
      connection.transact(change(many));
      assert.equal(list().length, 2000);
      connection.transact(change([20001, 20003]));
      assert.deepEqual(
        list().sort((a, b) => Number(a.key[0]) - Number(b.key[0])),
        [{ key: [20001], packets: 1n, bytes: 29n }, { key: [20003], packets: 0n, bytes: 0n }],
      );
      assert.deepEqual(change([20003, 20001]), []);
      assert.equal(findNftDifference(connection, TABLE), null);
    }),
);

Deno.test(
  "a rehearsal is refused like the real request, and changes nothing",
  sanitized,
  () =>
    inNamespace(async ({ name, connection, received }) => {
      await connection.rehearseOffThread(replaceNftTable(TABLE));
      await assert.rejects(
        connection.rehearseOffThread(replaceNftTable({ ...TABLE, sets: [] })),
        /Cannot add rule to chain out of table inet guard: ENOENT/,
      );
      assert.equal(await run(`ip netns exec ${name} nft list ruleset`), "");
      connection.transact(replaceNftTable(TABLE));
      await connection.rehearseOffThread([deleteNftTable(TABLE)]);
      assert.equal(findNftDifference(connection, TABLE), null);
      await waitFor("the only change", () => received.includes("guard"));
      assert.equal(received.filter((one) => one.startsWith("by")).length, 1);
    }),
);

Deno.test(
  "if one request of a transaction is refused, none is done",
  sanitized,
  () =>
    inNamespace(async ({ connection }) => {
      connection.transact(replaceNftTable(TABLE));
      const other = { ...TABLE, name: "other" };
      assert.throws(
        () =>
          connection.transact([
            ...replaceNftTable(other),
            deleteNftTable({ family: "ip", name: "none" }),
          ]),
        (error) =>
          error instanceof NetlinkError && error.code === "ENOENT" &&
          error.op === "delete table ip none",
      );
      assert.equal(findNftDifference(connection, other), "missing: create table inet other");
      // The rule names a missing set.
      assert.throws(
        () => connection.transact(replaceNftTable({ ...TABLE, sets: [] })),
        /Cannot add rule to chain out of table inet guard: ENOENT/,
      );
      assert.equal(findNftDifference(connection, TABLE), null);
      connection.transact([deleteNftTable(TABLE)]);
      assert.throws(() => connection.transact([deleteNftTable(TABLE)]), /ENOENT/);
      await Promise.resolve();
    }),
);
