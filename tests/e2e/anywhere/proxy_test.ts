// needs: root vxlan esp nft by-name
/** A host in a company's network, which has no name server and no way out but a proxy with a password. */
import assert from "node:assert/strict";
import { agentCommand, STATE_DIR } from "../../lab/cluster/cluster.ts";
import { closeBehindProxy, PROXY_PASSWORD, PROXY_USER } from "../../lab/sites/proxy.ts";
import { leaksIn } from "../../lab/sites/wire.ts";
import { MANAGER_NAME, withWorld } from "../../lab/sites/world.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";
import { populate, talk } from "./scene.ts";

Deno.test("a host behind a proxy", (t) =>
  withWorld(
    { cloud: { nat: "masquerade" }, firm: { nat: "masquerade", lan: "192.168.9" } },
    async (world) => {
      const { manager } = world;
      const [site, host] = [world.site("firm"), world.host("firm1")];
      await world.site("cloud").forwardPort(manager, "tcp", 7443, 443);
      await world.internet.setName(MANAGER_NAME, world.site("cloud").address);
      await manager.must("init", "--public", `${MANAGER_NAME}:443`);
      await using proxy = await closeBehindProxy(site);
      const { token } = await manager.createToken();
      const join = (password: string) =>
        host.lab.output([
          ...["env", `HTTPS_PROXY=http://${PROXY_USER}:${password}@${proxy.address}`],
          ...agentCommand("join", `${MANAGER_NAME}:443`, "--token", token),
        ]);

      await t.step("a wrong password is named, and not shown", async () => {
        const { status, stdout, stderr } = await join("mistyped");
        assert.notEqual(status, 0);
        assert.match(
          stderr.replace(/\s+/g, " "),
          /the proxy \S+ requires a different user or password/,
        );
        assert.doesNotMatch(stdout + stderr, /mistyped/);
      });

      const { status, stderr } = await join(PROXY_PASSWORD);
      assert.equal(status, 0, stderr);
      const [cloud, firm] = await populate(world, "cloud1", "firm1");

      await t.step("its workloads talk, and only TLS to port 443 leaves its network", async () => {
        await using wire = await world.watch();
        await talk(firm, cloud);
        using pair = new UdpPair(firm.plain, cloud.plain);
        await pair.stream(100_000);
        const packets = await wire.packets();
        assert.deepEqual(leaksIn(packets), []);
        const own = packets.filter(({ from, kind }) => site.owns(from) && kind !== "dns");
        assert.deepEqual([...new Set(own.map(({ kind, toPort }) => `${kind} ${toPort}`))], [
          "tcp 443",
        ]);
        assert(own.reduce((sum, { bytes }) => sum + bytes, 0) > 100_000);
      });

      await t.step(
        "an agent without the variable, as a service is, goes on; only root reads the password",
        async () => {
          await host.restartAgent();
          await talk(firm, cloud);
          const holders = await host.sh(
            `grep -rlF ${PROXY_PASSWORD} ${STATE_DIR} /run/agent | xargs stat -c '%n %a'`,
          );
          assert.equal(holders.trim(), `${STATE_DIR}/proxy.json 600`);
        },
      );
    },
  ));
