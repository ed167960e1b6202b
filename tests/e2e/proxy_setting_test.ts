// needs: root vxlan nft by-name
// uses: tinyproxy
/** A member whose only way to its manager is Debian's tinyproxy, while the password changes. */
import assert from "node:assert/strict";
import { agentCommand, STATE_DIR, withCluster } from "../lab/cluster/cluster.ts";
import { unpackedTree } from "../lab/cluster/programs.ts";
import { waitFor } from "../lab/cluster/wait.ts";

Deno.test("a running agent follows its proxy setting", (t) =>
  withCluster(2, async ({ hosts: [manager, host] }) => {
    const program = await unpackedTree("--program", "tinyproxy-bin", "usr/bin/tinyproxy");
    const address = `${manager.address}:3128`;
    const serve = async (password: string) => {
      await manager.sh(
        `printf 'Port 3128\nTimeout 600\nMaxClients 50\nBasicAuth staff ${password}\n' >/run/proxy.conf`,
      );
      const proxy = manager.lab.spawn([program, "-d", "-c", "/run/proxy.conf"], { output: "null" });
      await waitFor("the proxy", () => manager.sh("ss -Hltn | grep :3128"));
      return {
        [Symbol.asyncDispose]: async () => {
          await proxy.kill("SIGKILL");
          await proxy.status;
        },
      };
    };
    await host.must("leave");
    await host.sh(
      "nft 'table ip firm { chain out { type filter hook output priority 0; tcp dport 7443 drop; }; }'",
    );
    const { token } = await manager.createToken();
    const join = (password: string) =>
      host.lab.exec(
        "env",
        `HTTPS_PROXY=http://staff:${password}@${address}`,
        ...agentCommand("join", manager.address, "--token", token),
      );
    const said = async (...words: string[]) =>
      (await host.lab.output(agentCommand(...words))).stdout.replace(/\s+/g, " ");
    const says = (command: string, words: RegExp) =>
      waitFor(`${words} in ${command}`, async () => words.test(await said(command)));

    await t.step("the status shows the proxy without its password", async () => {
      await using _ = await serve("first-secret");
      await join("first-secret");
      assert.match(await said("status"), new RegExp(`Proxy ${address}, as staff`));
      assert.doesNotMatch(await said("status", "--json"), /first-secret/);
    });

    await using _ = await serve("second-secret");
    await t.step(
      "the doctor names a refused password, and a repeated join replaces it",
      async () => {
        await says("doctor", /proxy setting .* different user or password .* proxy\.json/);
        await join("second-secret");
        await says("status", /, connected/);
        await host.restartAgent();
        await says("status", /, connected/);
      },
    );

    await t.step("the doctor names a damaged file, and a deleted one ends the use", async () => {
      await host.sh(`echo '{"url":"socks5://proxy"}' >${STATE_DIR}/proxy.json`);
      await says("doctor", /proxy\.json in the state directory is ignored/);
      await host.sh(`nft delete table ip firm; rm ${STATE_DIR}/proxy.json`);
      assert.doesNotMatch(await said("status"), /Proxy /);
    });
  }));
