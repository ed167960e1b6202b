// needs: root vxlan
import assert from "node:assert/strict";
import { AGENT, Cluster, withHosts } from "../lab/cluster/cluster.ts";
import { voters } from "../lab/cluster/managers.ts";
import { waitFor } from "../lab/cluster/wait.ts";

Deno.test("a locked manager comes back after a new unlock key, new roots and a new address", () =>
  withHosts(3, async (_lab, hosts) => {
    const cluster = await Cluster.form(hosts, { managers: 3 });
    const [one, three] = [cluster.host(1), cluster.host(3)];
    const says = (line: string, words: RegExp, host = one) =>
      waitFor(`${line}: ${words}`, async () => {
        const { stdout, stderr } = await host.agent(...line.split(" "));
        assert.match(stdout + stderr, words);
        return true;
      });
    const restart = async () => {
      await three.killAgent();
      three.startAgent();
      await says("status", /is locked/, three);
    };
    const unlock = async (key: string) => {
      await three.sh(`echo ${key.trim()} | ${AGENT} unlock`);
      await says("doctor", /All is well/);
    };
    await voters(hosts, 3);
    const first = await one.agent("autolock", "enable");
    await says("autolock status", /ends with \w+\.\n/);
    await restart();
    await says("doctor", /ssh -t host3 agent unlock/);

    const second = await one.agent("autolock", "rotate");
    await one.must("ca", "rotate");
    await one.must("ca", "give-up", "host3");
    await says("ca status --json", /"rotation": ?"none"/);
    await three.sh(`link=$(ip -o address show to ${three.address} | cut -d' ' -f2)
      ip address delete ${three.address}/24 dev $link; ip address add 192.0.2.33/24 dev $link`);
    await unlock(first.stdout);

    await restart();
    await unlock(second.stdout);
    await one.killAgent();
    await three.createNetwork("later");
  }));
