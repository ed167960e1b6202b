// needs: root netns nft
import assert from "node:assert/strict";
import { IpAddress } from "../../src/base/mod.ts";
import { planPortsTable } from "../../src/kernel/border/docker_tables.ts";
import { FlushGuard } from "../../src/kernel/border/flush_guard.ts";
import { Connection, createNftTable, getLink } from "../../src/lib/netlink/mod.ts";
import { openNamespace, openNetlinkSocket } from "../../src/lib/sys/mod.ts";
import { Talks } from "../lab/traffic/talks.ts";

const [HOST, BOX] = ["host", "box"].map((role) => `border-${Deno.pid}-${role}`);
const MAC = "02:42:ac:12:00:02";

function sh(script: string): void {
  assert(
    new Deno.Command("sh", { args: ["-ec", script], stderr: "inherit" }).outputSync().success,
    script,
  );
}

Deno.test("a guarded port of Docker's bridge passes frames only while the border's table stamps them", async () => {
  using stack = new DisposableStack();
  stack.defer(() => sh(`ip netns delete ${HOST}; ip netns delete ${BOX}`));
  sh(`ip netns add ${HOST}; ip netns add ${BOX}
    ip -n ${HOST} link add docker_gwbridge address 02:42:00:00:00:01 up type bridge
    ip -n ${HOST} address add 172.18.0.1/16 dev docker_gwbridge
    ip -n ${HOST} link add port master docker_gwbridge up type veth peer name eth0 address ${MAC} netns ${BOX}
    ip -n ${BOX} address add 172.18.0.2/16 dev eth0; ip -n ${BOX} link set eth0 up`);
  const namespace = stack.use(openNamespace(`/run/netns/${HOST}`));
  const [links, tables] = ["route", "netfilter"].map((family) =>
    stack.adopt(new Connection(openNetlinkSocket({ family, namespace })), (one) => one.close())
  );
  const [bridge, { index }] = ["docker_gwbridge", "port"].map((name) => links.get(getLink(name)));
  const senders = [["port", MAC, IpAddress.parse("172.18.0.2")]];
  tables.transact(createNftTable(planPortsTable({ guarded: ["port"], senders, seen: null })));
  const guard = () => new FlushGuard(links, () => bridge.name).keep(bridge, [{ index, mac: MAC }]);

  // The older discipline would take the filter of the egress for one of the ingress.
  sh(`tc -n ${HOST} qdisc add dev port ingress`);
  assert.match(`${await guard()}`, /clsact/);
  sh(`tc -n ${HOST} qdisc delete dev port ingress`);
  assert.deepEqual(await guard(), []);

  const [host, box] = [HOST, BOX].map((name) => ({ name, netns: `/run/netns/${name}` }));
  const talks = stack.use(new Talks());
  const both = [
    talks.open(box, host, "172.18.0.1", 7, { protocol: "udp" }),
    talks.open(host, box, "172.18.0.2", 7, { protocol: "udp" }),
  ];
  await talks.expect({ pass: both });
  sh(`ip netns exec ${HOST} nft flush ruleset`);
  await talks.expect({ stop: both });
  assert.deepEqual(await new FlushGuard(links, () => bridge.name).keep(bridge, []), []);
  await talks.expect({ pass: both });
});
