// needs: root netns vxlan esp nft netem by-name
/** A short job connects as soon as it starts. Every host is 200 ms away from the others. */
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

Deno.test("a new workload repeats no SYN at a round trip of 200 ms", (t) =>
  withHosts(4, async (lab, hosts) => {
    const [leader, server, neighbour, remote] = hosts;
    for (const { lab: { port } } of hosts) {
      await lab.underlay.exec(...`tc qdisc add dev ${port} root netem delay 100ms`.split(" "));
    }
    await Cluster.form([leader, server, neighbour]);
    const { token } = await leader.createToken();
    await remote.must("join", leader.address, "--token", token, "--new-site", "remote");
    await remote.ready();

    for (const [network, encrypted] of [["vault", true], ["plain", false]]) {
      await leader.createNetwork(network, { encrypted, internal: true });
      const { ip } = await server.addWorkload(network, [network]);
      const countEndpoints = async () =>
        (await leader.socket.get(`/v1/networks/${network}/endpoints`)).items.length;
      const runJobs = (name, client) =>
        t.step(`${network}: ${name}`, async () => {
          const [counts, before] = [[], await countEndpoints()];
          while (counts.length < JOBS) {
            counts.push(await retransmissions(client, network, ip));
            await waitFor("the job's endpoint to be deleted", async () =>
              await countEndpoints() === before);
          }
          assert.deepEqual(counts, Array(JOBS).fill(0));
        });
      await runJobs("a host's first workload, within a site", neighbour);
      await runJobs("a host's first workload, between sites", remote);
      await neighbour.addWorkload(`on-${network}`, [network]);
      await runJobs("a further workload", neighbour);
    }
  }));
