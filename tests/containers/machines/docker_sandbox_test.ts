// needs: root vxlan nft by-name
/** The name server of a Docker container whose runtime is called runsc. That runtime is runc here; `gvisor_test.ts` has the real one. */
import assert from "node:assert/strict";
import { waitFor } from "../../lab/cluster/wait.ts";
import { startDocker, withRuntimeHosts } from "../runtimes.ts";
import { formScene, get, OUTSIDE_NAME, prints } from "./scene.ts";

const OFFICE = "203.0.113.53";

Deno.test("a sandbox of Docker asks its network's name server", (t) =>
  withRuntimeHosts(2, async (_, [host, outside]) => {
    await formScene([host], outside);
    await outside.sh(`ip address add ${OFFICE}/32 dev lo`);
    const office =
      `dnsmasq -k -C /dev/null -R -z -a ${OFFICE} -x /run/office.pid -A /erp.office.test/203.0.113.10`;
    outside.start(office.split(" "), { output: "null" });
    for (const [at, name] of ["shop", "bank"].entries()) {
      await host.createNetwork(name, { subnet: `10.64.${at}.0/24` });
      await host.addWorkload(`${name}-db`, [name], { name: `${name}-db` });
    }
    await host.sh(
      `printf '#!/bin/sh\\nexec runc "$@"\\n' >/usr/local/bin/runsc; chmod +x /usr/local/bin/runsc`,
    );
    await startDocker(host, "--add-runtime", "runsc=/usr/local/bin/runsc");
    await host.must("docker", "enable");
    await waitFor("the networks in Docker", () => host.sh("docker network inspect shop bank"));
    const run = (name, flags) =>
      host.sh(`docker run -d --init --name ${name} ${flags} busybox sleep 600`);
    const shellOf = (name) => (script) => host.lab.exec("docker", "exec", name, "sh", "-c", script);
    const serverOf = async (name) =>
      (await shellOf(name)("sed -n 's/^nameserver //p' /etc/resolv.conf")).trim();
    const resolves = (name, other) =>
      waitFor(other, () => shellOf(name)(`ping -c 1 -W 2 ${other}`));

    await t.step("other runtimes keep Docker's", async () => {
      await run("plain", "--network shop");
      assert.equal(await serverOf("plain"), "127.0.0.11");
    });
    await t.step("it resolves workloads and outside names, also after a restart", async () => {
      await run("tenant", "--runtime runsc --network shop");
      for (const command of ["true", "docker restart tenant"]) {
        await host.sh(command);
        assert.equal(await serverOf("tenant"), "10.64.0.1");
        await resolves("tenant", "shop-db");
        await prints(shellOf("tenant"), get(OUTSIDE_NAME), "outside");
      }
    });
    await t.step("a further network leaves its server alone, and adds its names", async () => {
      await host.sh("docker network connect bank tenant");
      assert.equal(await serverOf("tenant"), "10.64.0.1");
      await host.sh("docker restart tenant");
      assert.match(await serverOf("tenant"), /^10\.64\.[01]\.1$/);
      for (const name of ["shop-db", "bank-db"]) await resolves("tenant", name);
      await host.sh(
        "docker stop tenant; docker network disconnect shop tenant; docker start tenant",
      );
      assert.equal(await serverOf("tenant"), "10.64.1.1");
    });
    await t.step("with --dns and a bridge, it also has the names of both", async () => {
      await host.sh("docker network create local");
      await run("cache", "--network local");
      await host.sh(
        `docker create --init --name office --runtime runsc --network local --dns ${OFFICE} busybox sleep 600
        docker network connect shop office; docker start office`,
      );
      assert.equal(await serverOf("office"), "10.64.0.1");
      for (const name of ["shop-db", "cache"]) await resolves("office", name);
      await prints(shellOf("office"), get("erp.office.test"), "outside");
    });
  }));
