/** Each kind of connection that a network can have. The log must have each once, under the names that its ends had. */
import assert from "node:assert/strict";
import { AGENT, ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { OUTSIDE, serving } from "./scene.ts";

const DB_PORTS = [80, 5432, 5433, 5434, 22];

/** @param start starts `web` and `db`, as {@linkcode Scene.add} does with namespaces */
export async function checkEachKind(scene, start = scene.add.bind(scene)) {
  const { one, two, outside } = scene;
  const till = await addLan(scene, two);
  const api = await scene.add(two, "api", "-p 8082:80 -p 8083:81,mode=ingress", [80, 81]);
  const db = await start(two, "db", "--network-alias pg --network-alias kept -p 8081:80", DB_PORTS);
  const web = await start(one, "web", "", [80]);
  await two.must("host", "attach", "shop");
  await scene.change(
    "service add shop pg --port 5433 --port 5433/udp --publish 8084:5433",
    "service add shop kept --port 5434 --publish 8085:5434 --keep-source",
    "route add shop 192.168.7.0/24 --via host2",
  );
  const world = { host: outside };
  await waitFor(
    "the published service",
    () => outside.sh(`echo | busybox nc -w 3 ${one.address} 8084 | grep 1`),
    60_000,
  );
  await waitFor(
    "the other one",
    () => outside.sh(`echo | busybox nc -w 3 ${one.address} 8085 | grep 1`),
    60_000,
  );
  const held = await hold(web, db);

  await scene.change("network update shop --log-connections");
  const virtualIp = JSON.parse(await one.must("service", "ls", "--json")).items
    .find(({ name }) => name === "pg").ip;
  const api6 =
    (await two.sh("ip -n api -6 -br address show eth0 scope global")).match(/(\S+)\/64/)[1];
  const job = (host, name, more = "") => ({
    host,
    run: `${AGENT} exec shop --name ${name} ${more} --`,
  });

  await scene.push("web db 5432/tcp", web, db.ip, 5432, 3);
  await scene.push("web api 80/tcp", web, api6, 80);
  await scene.push("db api 81/tcp", db, api.ip, 81);
  await scene.push("web db 5433/tcp", web, virtualIp, 5433);
  await scene.push("db db 5433/tcp", db, virtualIp, 5433);
  await scene.push("backup db 5432/tcp", job(one, "backup", "--ip 10.64.0.77"), db.ip, 5432);
  await waitFor(
    "the address",
    async () => !(await one.must("endpoint", "ls")).includes("backup"),
    60_000,
  );
  await scene.push("report db 5432/tcp", job(one, "report", "--ip 10.64.0.77"), db.ip, 5432);
  await scene.push("host:host2 web 80/tcp", { host: two }, web.ip, 80);
  await scene.push(`web ${OUTSIDE} 9000/tcp`, web, OUTSIDE, 9000);
  await scene.push(`sync ${OUTSIDE} 9000/tcp`, job(two, "sync"), OUTSIDE, 9000);
  await scene.push(`${outside.address} db 80/tcp`, world, two.address, 8081);
  await scene.push(`${outside.address} api 80/tcp`, world, two.address, 8082);
  await scene.push(`${outside.address} api 81/tcp`, world, one.address, 8083);
  await scene.push(`${outside.address} db 5433/tcp`, world, one.address, 8084);
  await scene.push(`${outside.address} db 5434/tcp`, world, one.address, 8085);
  await scene.push("192.168.7.20 db 5432/tcp", { host: till }, db.ip, 5432);
  await scene.push("web 192.168.7.20 9100/tcp", web, "192.168.7.20", 9100);
  await one.sh(`${web.run} busybox ping -c 1 -s 500 ${db.ip}`);
  // Bash runs in the client's namespace, because a container has none. The server's ICMP error is no traffic.
  for (const [address, port] of [[db.ip, 5432], [virtualIp, 5433]]) {
    await one.sh(`${web.enter} bash -c 'printf %500s "" >/dev/udp/${address}/${port}'`);
  }
  let found = await scene.assertLogged();
  const { connections, sentBytes, receivedBytes } = found.row("web db -/icmp");
  assert.deepEqual([connections, sentBytes, receivedBytes], [1, 528, 528]);
  for (const port of [5432, 5433]) {
    const row = found.row(`web db ${port}/udp`);
    assert.deepEqual([row.connections, row.sentBytes, row.receivedBytes], [1, 528, 0]);
  }
  assert.equal(found.row("192.168.7.20 db 5432/tcp").from.kind, "lan");
  assert.deepEqual(found.gaps, []);

  // This connection is older than the log, and conntrack has picked it up at a packet of its server.
  await held.goesOn();
  found = await scene.search("--since", "1h", "--port", "6000");
  assert.deepEqual(found.items.map(({ key, connections }) => [key, connections]), [[
    "web db 6000/tcp",
    0,
  ]]);
  assert.ok(found.items[0].receivedBytes > found.items[0].sentBytes);
  const open = await scene.search("--port", "tcp");
  assert.deepEqual(open.items.map(({ key, connections }) => [key, connections]), [[
    "web db 6000/tcp",
    1,
  ]]);
  assert.match(
    await one.sh(`${web.run} busybox netstat -tn`),
    new RegExp(`:${open.items[0].clientPorts[0]} `),
  );

  await two.killAgent();
  await scene.push("web db 5432/tcp", web, db.ip, 5432);
  await scene.push(`${outside.address} db 5433/tcp`, world, one.address, 8084);
  await two.restartAgent();
  await scene.change(
    "rule add shop --from any --to any --port 1-21,23-65535",
    "rule add shop --from 192.168.7.0/24 --to any",
    "network update shop --default count",
  );
  await one.sh(`echo | ${web.run} busybox nc -w 20 ${db.ip} 22`);
  await scene.change("network update shop --default deny");
  await one.sh(`! ${web.run} busybox nc -w 1 ${db.ip} 22 </dev/null`);
  await held.goesOn();
  found = await scene.assertLogged();
  assert.equal(found.row("web db 22/tcp", "would-refuse").connections, 1);
  assert.ok(found.row("web db 22/tcp", "refused").connections >= 1);
  assert.equal(found.row("web db 22/tcp"), undefined);
  assert.deepEqual(found.gaps, []);
  for (const host of [one, two]) assert.deepEqual(await host.plan(), []);

  await scene.change("network update shop --default allow --no-log-connections");
  await held.goesOn();
  for (const host of [one, two]) {
    const tables =
      "for n in $(ls /run/netns); do ip netns exec $n nft list tables; done; nft list tables";
    assert.doesNotMatch(await host.sh(tables), /agent_connections/);
  }
  assert.match((await scene.assertLogged()).warnings.join(), /log of shop is off/);
  return { web, db, api };
}

/** A LAN behind a host, with one machine that serves port 9100. */
async function addLan({ lab, prepare }, router) {
  await lab.underlay.exec("sh", "-c", "ip link add lan type bridge && ip link set lan up");
  const till = new ClusterHost(
    await lab.addHost("till", {
      address: "192.168.7.20/24",
      bridge: "lan",
      routes: ["10.64.0.0/24 via 192.168.7.2"],
    }),
  );
  await lab.underlay.exec(
    "sh",
    "-c",
    `ip link add lan-router master lan up type veth peer name eth1 netns ${router.lab.netns}`,
  );
  await router.sh("ip address add 192.168.7.2/24 dev eth1 && ip link set eth1 up");
  await prepare(till);
  till.start(["sh", "-c", serving(9100)], { output: "null" });
  return till;
}

/** Opens a connection on which the server speaks first after each pause. */
async function hold(client, server) {
  const speak = "while echo $(busybox seq 300); do busybox sleep 0.2; done";
  server.host.start(["sh", "-c", `exec ${server.run} busybox nc -l -p 6000 -e sh -c '${speak}'`], {
    output: "null",
  });
  await waitFor(
    "the server",
    () => server.host.sh(`${server.run} busybox netstat -ltn | grep :6000`),
  );
  const listen = `busybox sleep 3600 | busybox nc ${server.ip} 6000`;
  client.host.start(["sh", "-c", `exec ${client.run} sh -c '${listen}' >/run/held`], {
    output: "null",
  });
  const size = async () => Number(await client.host.sh("wc -c </run/held"));
  const goesOn = async () => {
    const before = await waitFor("the connection", async () => await size() || null);
    await waitFor("the older connection to go on", async () => await size() > before + 2_000);
  };
  await goesOn();
  return { goesOn };
}
