// needs: root vxlan nft
/**
 * Only the control plane fails: a firewall closes the manager's port, and later the workers' agents stop. The outage lasts until the
 * leader considers both workers silent and their certificates have expired. No automatic action may stop their traffic.
 */
import assert from "node:assert/strict";
import { agentCommand, Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import {
  addReplica,
  addService,
  answerers,
  hasState,
  leadsTo,
  listen,
  underLoad,
} from "../../lab/services/replicas.ts";
import { serveEcho, Stream } from "../../lab/traffic/stream.ts";
import { notAfterMs } from "../../pki/authority.ts";

const CLOSED_PORT = `table inet outage { chain in { type filter hook input priority 0;
  iifname eth0 tcp dport 7443 drop; }; }`;

/** Stands in for systemd: starts a command, and writes its notifications into a file. */
const SERVICE_MANAGER = `import os, socket, subprocess, sys
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM); listener.bind("/run/notify")
subprocess.Popen(sys.argv[1:], env={**os.environ, "NOTIFY_SOCKET": "/run/notify"})
while True: print(listener.recv(4096).decode(), file=open("/run/notified", "a"), flush=True)`;

Deno.test("an outage of the control plane alone stops no traffic", () =>
  withHosts(4, async (_lab, [manager, one, two, outside]) => {
    const workers = [one, two];
    await Cluster.form([manager, ...workers]);
    await manager.must("network", "create", "shop", "--max-connections", "1000");
    const { ip } = await addService(
      manager,
      "--port 80 --port 7 --check http:/healthz --fail-closed --publish 8080:80",
    );
    const replicas = [await addReplica(one, "web1"), await addReplica(two, "web2")];
    for (const replica of replicas) await serveEcho(replica);
    await listen(outside);
    const [near, far] = [
      await manager.addWorkload("near", ["shop"]),
      await one.addWorkload("far", ["shop"]),
    ];
    const paths = [[near, ip], [far, ip], [outside, manager.address, { port: 8080 }]];
    for (const path of paths) await leadsTo("web1 web2", ...path);
    await leadsTo(outside.name, far, outside.address);
    await manager.must("settings", "set", "certificate-validity=30s");
    await manager.must("ca", "renew");
    const streams = [await Stream.start(near, ip), await Stream.start(far, replicas[1].ip)];

    const assertAllWorks = async () => {
      for (const path of paths) assert.equal(await answerers(...path), "web1 web2");
      assert.equal(await answerers(far, outside.address), outside.name);
      assert.equal((await near.sh("dig +short web.shop @10.64.0.1")).trim(), ip);
      for (const stream of streams) await stream.goesOn();
    };

    const requests = await underLoad(near, ip, async () => {
      await manager.sh(`nft '${CLOSED_PORT}'`);
      for (const { name } of replicas) await hasState(manager, name, "silent");
      await waitFor(
        "the workers' certificates to expire",
        () => workers.every((host) => notAfterMs(host) < Date.now()),
      );
      await assertAllWorks();

      for (const host of workers) await host.killAgent();
      await assertAllWorks();

      // An agent that starts during the outage must take nothing down. It must also report its start, because
      // systemd would otherwise count a hang, and two hangs make a worker fall back to its previous program.
      for (const host of workers) {
        host.start(["python3", "-c", SERVICE_MANAGER, ...agentCommand("run")], { output: "null" });
        await waitFor("the start to be reported", () => host.sh("grep -x READY=1 /run/notified"));
      }
      for (const replica of replicas) {
        await waitFor(
          "its name server",
          () => replica.sh("dig +short web.shop @10.64.0.1 | grep ^10"),
        );
      }
      await assertAllWorks();

      await manager.sh("nft delete table inet outage");
      for (const { name } of replicas) await hasState(manager, name, "ready");
      await assertAllWorks();
    });
    assert(requests.length > 100);
    assert.deepEqual(requests.filter(({ answer }) => answer.startsWith("!")), []);
    for (const stream of streams) await stream.stop();
  }));
