// needs: root vxlan nft rules all-cpus
// uses: keepalived
import assert from "node:assert/strict";
import { blocksOf } from "../lab/cluster/examples.ts";
import { unpackedTree } from "../lab/cluster/programs.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import {
  inProject,
  onEach,
  powerOff,
  powerOn,
  untilWorkloadsAreWell,
  useExample,
  withScene,
} from "./scene.ts";

const ADDRESS = "192.0.2.100";
/** The lab's hosts have no systemd. */
const START = "keepalived --log-console --dont-fork >>/var/log/keepalived.log 2>&1 </dev/null &";
const SYSTEMCTL = `systemctl() { if [ "$1" = restart ]; then ${START} fi; }`;

Deno.test("the example of keepalived", (t) =>
  withScene(3, async ({ lab, hosts, outside }) => {
    const [create, start] = blocksOf("examples/keepalived/README.md");
    const tree = await unpackedTree("--keepalived");
    await onEach(hosts, (host) => host.sh(`cp -an ${tree}/usr/. /usr/`));
    await useExample(hosts, "keepalived");
    await inProject(hosts[0], create);
    await onEach(hosts, (host) => inProject(host, `${SYSTEMCTL}\n${start}`));

    /** Waits until the replicas of all these hosts answer at the address, and one host has it. Returns that host. */
    const untilServedBy = async (running) => {
      const seen = new Set();
      await waitFor(`the replicas of ${running.length} hosts to answer`, async () => {
        seen.add((await outside.sh(`curl -fsS -m 5 http://${ADDRESS}:8080/`)).trim());
        return running.every(({ name }) => seen.has(`web-${name}`));
      });
      return await waitFor("exactly one host to have the address", async () => {
        const found = await onEach(running, (host) => host.sh(`ip -o address show to ${ADDRESS}`));
        const holders = running.filter((_, index) => found[index] !== "");
        return holders.length === 1 && holders[0];
      });
    };
    const boot = async (booting) => {
      // keepalived is up long before the agent and Docker.
      await onEach(booting, (host) => host.sh(START));
      await powerOn(lab, booting);
    };

    const active = await untilServedBy(hosts);

    await t.step("clients are served after the loss of the host that has the address", async () => {
      await powerOff(lab, [active]);
      await untilServedBy(hosts.filter((host) => host !== active));
      await boot([active]);
      await untilServedBy(hosts);
    });

    await t.step("clients are served after a power cut of all hosts", async () => {
      await powerOff(lab, hosts);
      await boot(hosts);
      await untilServedBy(hosts);
      await untilWorkloadsAreWell(hosts[0]);
      for (const host of hosts) assert.equal((await host.ready()).vtepAddress, host.address);
    });
  }));
