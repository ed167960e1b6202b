// needs: root vxlan esp nft rules wireguard by-name
import assert from "node:assert/strict";
import { withRuntimeHosts } from "../../containers/runtimes.ts";
import { addPrograms } from "../../lab/cluster/programs.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Laptop } from "../../lab/sites/laptop.ts";
import { checkEachKindWithDocker } from "./docker.ts";
import { Scene } from "./scene.ts";

Deno.test("on an encrypted network, the log has each kind of connection once", () =>
  withRuntimeHosts(3, async (lab, hosts) => {
    await checkEachKindWithDocker(await Scene.make(lab, hosts, "--ipv6", "--encrypted"));
  }));

Deno.test("the log names devices, counts fragments and gossip once, and doctor watches its table", () =>
  withRuntimeHosts(3, async (lab, hosts) => {
    const scene = await Scene.make(lab, hosts, "--encrypted", "--log-connections");
    const { one, two, outside } = scene;
    const [db, web] = [await scene.add(two, "db", "", [5432]), await scene.add(one, "web")];
    const python = ({ host, run }, code) =>
      host.lab.exec(
        ...run.split(" "),
        "python3",
        "-S",
        "-c",
        `import socket\ns = socket.socket(type=2)\n${code}`,
      );

    // The server's host is not the devices' host.
    await one.must("device", "enable", "shop", "--node", "host1", "--public", one.address);
    const laptop = await Laptop.start(lab, "laptop", {
      address: "192.0.2.99/24",
      nameServer: outside.address,
    });
    await addPrograms(laptop);
    await laptop.connect(await one.must("device", "add", "shop", "alice", "--output", "-"));
    await waitFor("the tunnel", () => laptop.sh(`ping -c 1 -W 2 ${db.ip}`), 60_000);
    await scene.push("device:alice db 5432/tcp", { host: laptop }, db.ip, 5432);
    await scene.assertLogged();

    // If both ends begin at once, each host takes its own workload for the client.
    await two.sh(
      `ip netns exec agent-shop conntrack -I -p udp -s ${db.ip} -d ${web.ip} --sport 7946 --dport 7946 -t 300`,
    );
    for (const [from, to] of [[web, db], [db, web]]) {
      await python(
        from,
        `s.bind(("", 7946))\nfor _ in range(10): s.sendto(bytes(3972), ("${to.ip}", 7946))`,
      );
    }
    const { items } = await scene.search("--since", "1h", "--port", "7946/udp");
    assert.equal(items.length, 2);
    assert.equal(items.reduce((sum, row) => sum + row.sentBytes + row.receivedBytes, 0), 20 * 4000);

    const max = Number(await two.sh("cat /proc/sys/net/netfilter/nf_conntrack_max"));
    await two.sh("ip netns exec agent-shop sysctl -qw net.netfilter.nf_conntrack_udp_timeout=600");
    await python(
      await scene.add(two, "flood"),
      `for n in range(${Math.ceil(0.85 * max)}):
      if n % 50000 == 0: s = socket.socket(type=2); s.bind(("", 20000 + n // 50000))
      s.sendto(b"", ("${db.ip}", 10000 + n % 50000))`,
    );
    await waitFor(
      "doctor's warning",
      async () =>
        /connection table for network shop on host2 is \d+% full/.test(
          (await one.agent("doctor")).stdout,
        ),
      60_000,
    );
  }));

Deno.test("a spoke logs its own connections, and the hub names the spoke's workloads", () =>
  withRuntimeHosts(4, async (lab, hosts) => {
    const allowed = [
      "--allow-node",
      "host1",
      "--allow-node",
      "host2",
      "--allow-label",
      "role=shop",
    ];
    const scene = await Scene.make(lab, hosts, "--encrypted", "--log-connections", ...allowed);
    const [{ one, two }, box] = [scene, hosts[3]];
    const create = "token create --site shop7 --spoke --label role=shop --json";
    const { token } = JSON.parse(await one.must(...create.split(" ")));
    await box.must("join", one.address, "--token", token);
    const [db, till] = [
      await scene.add(two, "db", "", [5432]),
      await scene.add(box, "till", "", [80]),
    ];
    await waitFor("the path", () => box.sh(`${till.run} ping -c 1 -W 2 ${db.ip}`), 60_000);
    await scene.push("spoke:till@shop7 db 5432/tcp", till, db.ip, 5432, 2);
    await scene.push("db spoke:till@shop7 80/tcp", db, till.ip, 80);
    await scene.assertLogged();
    assert.match((await box.agent("connections", "shop")).stderr, /is not allowed/);
  }));
