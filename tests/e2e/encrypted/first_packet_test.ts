// needs: root netns vxlan esp nft netem by-name
/** A short job connects as soon as it starts, on a host that has no other workload on the network. */
import assert from "node:assert/strict";
import { AGENT, Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";

const JOBS = 20;

/** The kernel's count of segments that the job sent twice. The port is closed, so a reset is the answer. */
async function retransmissions(host, network, ip) {
  const connect = `(: </dev/tcp/${ip}/9) 2>&1 | grep -q refused && grep ^Tcp: /proc/net/snmp`;
  const output = await host.sh(`timeout 60 ${AGENT} exec ${network} -- bash -c '${connect}'`);
  const [names, values] = output.trim().split("\n").map((line) => line.split(" "));
  return Number(values[names.indexOf("RetransSegs")]);
}

Deno.test("a host's first workload on an encrypted network repeats no SYN at a round trip of 200 ms", (t) =>
  withHosts(4, async (lab, hosts) => {
    const [leader, server, neighbour, remote] = hosts;
    await Cluster.form([leader, server, neighbour]);
    const { token } = await leader.createToken();
    await remote.must("join", leader.address, "--token", token, "--new-site", "remote");
    await remote.ready();
    await leader.createNetwork("vault", { encrypted: true, internal: true });
    const { ip } = await server.addWorkload("server", ["vault"]);
    for (const { lab: { port } } of hosts) {
      await lab.underlay.exec(...`tc qdisc add dev ${port} root netem delay 100ms`.split(" "));
    }

    for (const [name, client] of [["within a site", neighbour], ["between sites", remote]]) {
      await t.step(name, async () => {
        const counts = [];
        while (counts.length < JOBS) {
          counts.push(await retransmissions(client, "vault", ip));
          await waitFor("the job's endpoint to be deleted", async () => {
            const { items } = await leader.socket.get("/v1/networks/vault/endpoints");
            return items.length === 1;
          });
        }
        assert.deepEqual(counts, Array(JOBS).fill(0));
      });
    }
  }));
