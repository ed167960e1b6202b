// needs: root nft
import assert from "node:assert/strict";
import { Cidr, IpAddress } from "../../base/mod.ts";
import { changeNftTableInParts, Connection, createNftTable } from "../../lib/netlink/mod.ts";
import { openNamespace, openNetlinkSocket } from "../../lib/sys/mod.ts";
import { parseRuleEnd } from "../../protocol/mod.ts";
import { HOOKS } from "../access/mod.ts";
import { planHold, planPortsTable } from "./docker_tables.ts";
import { BorderLookups } from "./lookups.ts";
import { planBorderTable } from "./table.ts";

Deno.test("a host's ruleset with every kind of rule at the border can be saved and loaded again", async () => {
  const permits = [
    "any",
    "public",
    "0.0.0.0/0",
    "192.0.2.0/24",
    "192.0.2.1",
    "2001:db8::/33",
    "a.example",
    "*.example",
  ].flatMap((end) =>
    ["any", "icmp", "tcp", "udp"].map((protocol) => ({
      end: parseRuleEnd(`outside:${end}`),
      protocol,
      ports: [{ first: 1, last: 9000 }],
    }))
  );
  const address = IpAddress.parse("172.18.0.2");
  const [egress, ingress] = ["out", "in"].map((key) => ({ action: "deny", groups: [key] }));
  const subjects = [{ address, egress, ingress }];
  const lookups = new BorderLookups({ out: permits, in: permits }, subjects);
  assert.equal(lookups.open(subjects[0], "a.example", IpAddress.parse("192.0.2.9")).length, 2);
  const ports = {
    guarded: ["veth0"],
    senders: [["veth0", "02:00:00:00:00:01", address]],
    seen: ["veth0"],
    holding: ["docker_gwbridge"],
  };
  const scene = {
    hooks: [HOOKS.border.forward],
    subjects,
    closed: [],
    proxies: [Cidr.parse("172.18.0.1/32")],
    chains: planHold(ports),
  };

  const shell = new Deno.Command("unshare", {
    args: [
      "-n",
      "sh",
      "-c",
      "echo; read _; nft list ruleset | unshare -n sh -c 'nft -f - && nft list tables' >&2",
    ],
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  for await (const _ of shell.stdout) break;
  using namespace = openNamespace(`/proc/${shell.pid}/ns/net`);
  const connection = new Connection(openNetlinkSocket({ family: "netfilter", namespace }));
  for (const table of [planBorderTable(scene, lookups, 0), planPortsTable(ports)]) {
    connection.transact(createNftTable(table));
    assert.deepEqual(await changeNftTableInParts(connection, table, () => Promise.resolve()), []);
  }
  connection.close();
  await shell.stdin.close();
  assert.equal(
    await new Response(shell.stderr).text(),
    "table inet agent_border\ntable bridge agent_border\n",
  );
  await shell.status;
});
