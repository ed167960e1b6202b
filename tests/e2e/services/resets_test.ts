// needs: root vxlan nft by-name
/** Each kind of client waits for an answer, as in a long query, behind each kind of connection tracking. */
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { leadsTo, listen } from "../../lab/services/replicas.ts";

const WAITER = `import socket, sys
c = socket.create_connection((sys.argv[1], int(sys.argv[2]))); print("open", flush=True)
try: c.recv(1); print("closed")
except ConnectionResetError: print("reset")`;

const FIREWALL = `table inet own { chain in { type filter hook input priority 0; policy drop;
  ct state established,related accept; meta l4proto ipv6-icmp accept; }; }`;

Deno.test("every client of a failed replica is reset", (t) =>
  withHosts(4, async (lab, [app, server, spare, outside]) => {
    await Cluster.form([app, server, spare]);
    const must = (line) => app.must(...line.split(" "));
    await must("network create shop --ipv6");
    const check = "--check http:/healthz --check-interval 500ms --fail-closed";
    const { ip, ip6 } = JSON.parse(
      await must(`service add shop db --port 80 ${check} --publish 8080:80 --json`),
    );
    const addReplica = async (host, name) =>
      await listen(await host.addWorkload(name, ["shop"], { name, aliases: ["db"] }));
    await addReplica(server, "primary");
    const plain = await app.addWorkload("plain", ["shop"]);
    await (await app.addWorkload("guarded", ["shop"])).sh(`nft '${FIREWALL}'`);
    await must("host attach shop");
    await app.sh(`ip netns add lan; ip link add lan0 up type veth peer name eth0 netns lan
      ip address add 192.168.7.1/24 dev lan0; ip -n lan address add 192.168.7.2/24 dev eth0
      ip -n lan link set eth0 up; ip -n lan route add default via 192.168.7.1`);
    await must(`route add shop 192.168.7.0/24 --via ${app.name}`);
    await leadsTo("primary", plain, ip);
    for (const { address } of [app, spare]) {
      await leadsTo("primary", outside, address, { port: 8080 });
    }
    await waitFor("the LAN", () => app.sh(`ip netns exec lan ping -c 1 -W 1 ${plain.ip}`));

    const clients = {
      "a workload": [app, "ip netns exec plain", `${ip} 80`],
      "a workload with a firewall": [app, "ip netns exec guarded", `${ip} 80`],
      "the same by IPv6": [app, "ip netns exec guarded", `${ip6} 80`],
      "an attached host": [app, "", `${ip} 80`],
      "a routed LAN": [app, "ip netns exec lan", `${ip} 80`],
      "a published port": [outside, "", `${app.address} 8080`],
      "the same on a host without the network": [outside, "", `${spare.address} 8080`],
    };
    let waiters = 0;
    const areResetBy = async (names, failure) => {
      const files = names.map((name) => {
        const [[host, where, to], file] = [clients[name], `/run/waiter${waiters++}`];
        const line = `${where} python3 -S -c '${WAITER}' ${to} >${file} 2>&1`;
        host.start(["sh", "-c", line], { output: "null" });
        return [name, host.lab.path(file)];
      });
      const allSay = (word) =>
        waitFor(`all clients to say ${word}`, () => {
          const said = files.map(([name, file]) => [name, Deno.readTextFileSync(file).trim()]);
          assert.deepEqual(said.filter(([, text]) => !text.endsWith(word)), []);
          return true;
        });
      await allSay("open");
      await failure();
      await allSay("reset");
    };

    await t.step("at the deadline of a drain with --reset", async () => {
      await areResetBy(Object.keys(clients), async () => {
        await assert.rejects(
          must("service drain db --timeout 1s"),
          /Use --reset to close the connections/,
        );
        await must("service drain db --timeout 1s --reset");
      });
      await must("service drain db --undo");
      await leadsTo("primary", plain, ip);
      for (const { address } of [app, spare]) {
        await leadsTo("primary", outside, address, { port: 8080 });
      }
    });

    await t.step("when it fails its check", async () => {
      await areResetBy(Object.keys(clients), () => server.sh("touch /run/primary.ill"));
      await server.sh("rm /run/primary.ill");
      await leadsTo("primary", plain, ip);
      await leadsTo("primary", outside, app.address, { port: 8080 });
    });

    await t.step(
      "when its host dies, and a different replica is ready",
      () =>
        areResetBy(Object.keys(clients).slice(0, 5), async () => {
          await addReplica(app, "second");
          await lab.underlay.exec("ip", "link", "set", server.lab.port, "down");
        }),
    );
  }));
