import assert from "node:assert/strict";
import { Cluster, ClusterHost, withHosts } from "../../lab/cluster/cluster.ts";
import { pause, waitFor } from "../../lab/cluster/wait.ts";
import { addReplica, addService, leadsTo } from "../../lab/services/replicas.ts";

const CLOSE_PORT =
  "nft 'table ip wall { chain out { type filter hook output priority 0; tcp dport 7443 drop; }; }'";

/**
 * Three ephemeral hosts fall silent together, beside a permanent worker:
 *
 * - `host3` has a replica of a service, and loses the control port.
 * - `host4` is a group of one, in a site of its own if the networks are encrypted. Its network has no failover, and its agent stops.
 * - `host5` is terminated, and a machine that is no member gets its address.
 */
export function silentGroupScene({ encrypted }: { readonly encrypted: boolean }): Promise<void> {
  return withHosts(5, async (lab, [manager, permanent, cutOff, stopped, terminated]) => {
    await Cluster.form([manager, permanent]);
    for (const name of ["shop", "jobs"]) await manager.createNetwork(name, { encrypted });
    const { ip: virtualIp } = await addService(manager, "--port 80 --check tcp");
    const client = await permanent.addWorkload("client", ["shop"]);
    const queue = await manager.addWorkload("queue", ["jobs"]);
    const terms = { uses: 5, isEphemeral: true, removeAfterMs: 60_000 };
    const [web, jobs] = [await manager.createToken(terms), await manager.createToken(terms)];
    for (const host of [cutOff, terminated]) {
      await host.must("join", manager.address, "--token", web.token);
      await addReplica(host, `web-${host.name}`);
    }
    const place = encrypted ? ["--new-site", "far"] : [];
    await stopped.must("join", manager.address, "--token", jobs.token, ...place);
    const job = await stopped.addWorkload("job", ["jobs"]);
    await leadsTo("web-host3 web-host5", client, virtualIp);
    await waitFor("the job to be reachable", () => queue.reaches(job.ip));
    const ephemeral = async () =>
      (await manager.list("nodes")).filter(({ removeAfterMs }) => removeAfterMs)
        .map((node) => `${node.hostname}:${node.alive ? "alive" : node.removalBlockedBy}`)
        .sort().join(" ");
    const until = (wanted: string) =>
      waitFor(wanted, async () => {
        await pause(2000);
        assert.equal(await ephemeral(), wanted);
        return true;
      }, 180_000);

    await cutOff.sh(CLOSE_PORT);
    await stopped.killAgent("TERM");
    // It is the last to fall silent, so its removal shows that the others have passed their timeout.
    await until("host3:undefined host4:undefined host5:alive");
    await terminated.lab.stop();
    const stranger = await lab.addHost("stranger", { address: `${terminated.address}/24` });
    await manager.sh(`ip neigh flush to ${terminated.address}`);
    await manager.sh(`ping -c1 -W5 ${new ClusterHost(stranger).address}`);
    await until("host3:answering host4:answering");

    await leadsTo("web-host3", client, virtualIp);
    assert(await queue.reaches(job.ip));
    const doctor = (await manager.agent("doctor")).stdout.replace(/\s+/g, " ");
    assert.match(doctor, /host3 does not report to the leader, but still answers its peers/);

    await cutOff.sh("nft delete table ip wall");
    stopped.startAgent();
    await until("host3:alive host4:alive");
    await leadsTo("web-host3", client, virtualIp);
  });
}
