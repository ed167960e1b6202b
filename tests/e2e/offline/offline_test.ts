// needs: root vxlan nft
/** A shop with two hosts, whose manager cannot be reached. Nothing was set for that. */
import assert from "node:assert/strict";
import type { EndpointView, Page } from "../../../src/protocol/schema/mod.ts";
import { AGENT, Cluster, STATE_DIR, withHosts } from "../../lab/cluster/cluster.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { isWell } from "../../lab/sites/doctor.ts";
import { Pinger } from "../../lab/traffic/pinger.ts";
import { answers, attachHost, closed, greeting, serveAt } from "../host_interface/scene.ts";
import { addNamespace, alone, assertSameAddresses, onDisk } from "./scene.ts";

/** Says its own address to each client of the ports 80 and 81. */
const SERVER = `import select, socket
servers = [socket.create_server(("", port)) for port in (80, 81)]
while True:
    with select.select(servers, [], [])[0][0].accept()[0] as one: one.sendall(one.getsockname()[0].encode())`;
/** An address behind the route. */
const PRINTER = "192.168.7.20";
const VPN_TO_STOCK = ["--from", "vpn", "--to", "stock", "--port", "81"];

Deno.test("a shop works without its manager", (t) =>
  withHosts(3, async (lab, hosts) => {
    const cluster = await Cluster.form(hosts);
    const [cloud, back, front] = [cluster.host(1), cluster.host(2), cluster.host(3)];
    const step = async (name: string, work: () => Promise<void>) =>
      assert(await t.step(name, work), "later steps build on this one");
    const setLine = (state: "up" | "down") =>
      lab.underlay.exec("ip", "link", "set", cloud.lab.port, state);
    const endpoints = async () =>
      (await cloud.socket.get<Page<EndpointView>>("/v1/networks/shop/endpoints")).items;
    const serve = () =>
      back.start([
        // A failed test shows the log.
        ...["sh", "-c", `exec "$@" 2>>${STATE_DIR}/agent.log`, "-"],
        ...[AGENT, "exec", "shop", "--name", "stock", "--publish", "8080:80"],
        ...["--", "/usr/bin/python3", "-c", SERVER],
      ], { output: "null" });
    const addNamespaces = async () => {
      const vpn = await addNamespace(back, "vpn", "shop", "--name", "vpn");
      await vpn.sh(`ip address add ${PRINTER}/32 dev lo`);
      const till = await addNamespace(front, "till", "shop", "--name", "till");
      return { vpn, till, guest: await addNamespace(front, "guest", "shop") };
    };

    await cloud.must("network", "create", "shop", "--default", "deny");
    await cloud.must("rule", "add", "shop", "--from", "till", "--to", "stock", "--port", "80");
    await cloud.must("rule", "add", "shop", "--from", "till", "--to", "host:host2");
    await cloud.must("rule", "add", "shop", "--from", "any", "--to", "vpn");
    await cloud.must("rule", "add", "shop", ...VPN_TO_STOCK);
    let server = serve();
    const first = await addNamespaces();
    let { till, guest } = first;
    const own = await attachHost(back, "shop", "--open", "5432");
    await cloud.must("route", "add", "shop", `${PRINTER}/32`, "--via", "vpn");
    await cloud.must("rule", "add", "shop", "--from", "till", "--to", `${PRINTER}/32`);
    const stock = await waitFor("the stock", () => greeting(till, "stock"));
    await waitFor("the printer", () => till.reaches(PRINTER));
    await onDisk([back, front], stock, guest.ip, own.ip, `${PRINTER}/32`);
    const before = await endpoints();
    await setLine("down");

    await step("status and doctor say since when a host works alone", async () => {
      await alone(back, front);
      assert.match((await back.agent("status")).stdout, /no contact; offline since 20\d\d-/);
      assert.match((await back.agent("doctor")).stdout, /host2 has been offline since 20\d\d-/);
    });

    await step("a command that has crashed starts again, with its address", async () => {
      await server.kill("SIGKILL");
      await server.status;
      await waitFor(
        "its endpoint to be held",
        async () => /still hold an address: 1/.test((await back.agent("doctor")).stdout),
      );
      await closed(till, stock);
      server = serve();
      await answers(till, "stock", 80, stock);
    });

    await step("after a power cut, all that ran comes back", async () => {
      for (const host of [back, front]) await powerCycle(lab, host);
      for (const host of [back, front]) host.startAgent();
      await alone(back, front);
      server = serve();
      const now = await addNamespaces();
      ({ till, guest } = now);
      assertSameAddresses(Object.values(now), Object.values(first));
      await serveAt(back, "own", 5432);
      await answers(till, "stock", 80, stock);
      await answers(front, back.address, 8080, stock);
      await answers(till, own.ip, 5432, `own sees ${till.ip}`);
      assert(await till.reaches(PRINTER));
    });

    await step("the rules hold as before", async () => {
      await Promise.all([closed(till, stock, 81), closed(guest, stock, 80)]);
    });

    await step("a new name waits for the leader, although an address is held", async () => {
      await front.must("netns", "rm", "guest");
      const { status, stderr } = await front.agent("exec", "shop", "--name", "new", "--", "true");
      assert.equal(status, 4);
      assert.match(stderr, /a workload can start only if it ran here before/);
    });

    await step("the leader's return disturbs nothing, and frees what has ended", async () => {
      const pinger = await Pinger.start(till, first.vpn.ip);
      await setLine("up");
      for (const host of [back, front]) await host.ready();
      const left = before.filter(({ ip }) => ip !== guest.ip);
      await waitFor("the guest to go", async () => (await endpoints()).length === left.length);
      assert.deepEqual((await endpoints()).map(({ id }) => id), left.map(({ id }) => id));
      assert.deepEqual((await pinger.stop()).lost, []);
      await waitFor("a content doctor", () => isWell(cloud, /have refused connections/));
    });

    await step("a rule and a member that are gone stay gone after a power cut", async () => {
      assert.equal(await greeting(first.vpn, stock, 81), stock);
      await cloud.must("rule", "rm", "shop", ...VPN_TO_STOCK);
      await waitFor("the rule to go", async () => await greeting(first.vpn, stock, 81) === null);
      const pid = front.agentPid();
      await cloud.must("node", "rm", "host3");
      const peers = () => back.sh("ip netns exec agent-shop bridge fdb show");
      await waitFor("the member to go", async () => !(await peers()).includes(front.address));
      await powerCycle(lab, back);
      await waitFor("the agent of the former member to end", () => !front.processRuns(pid));
      assert.doesNotMatch(await front.sh(`ls ${STATE_DIR} /run/agent`), /projection/);
      await setLine("down");
      back.startAgent();
      await alone(back);
      const vpn = await addNamespace(back, "vpn", "shop", "--name", "vpn");
      serve();
      await answers(front, back.address, 8080, stock);
      await closed(vpn, stock, 81);
      assert(!(await peers()).includes(front.address));
    });

    await step("a host without an address gives its own workloads their network", async () => {
      const mac = await back.sh(`sed -n 's/.*"mac": "\\(.*\\)".*/\\1/p' ${STATE_DIR}/node.json`);
      await powerCycle(lab, back);
      await back.sh(`ip address flush dev eth0; ip link set eth0 address ${mac}`);
      back.startAgent();
      await alone(back);
      const vpn = await addNamespace(back, "vpn", "shop", "--name", "vpn");
      assertSameAddresses([vpn], [first.vpn]);
      assert.notEqual((await vpn.tries("getent hosts stock")).status, 0, "a kept place resolves");
      serve();
      assert.match(
        await waitFor("the name", () => vpn.sh("getent hosts stock")),
        new RegExp(`^${stock} `),
      );
    });
  }));
