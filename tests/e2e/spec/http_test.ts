// needs: root vxlan nft
// uses: jq
import assert from "node:assert/strict";
import { withHosts } from "../../lab/cluster/cluster.ts";
import { blocksOf, copyExample, ROOT } from "../../lab/cluster/examples.ts";
import { User } from "../../lab/cluster/operator.ts";

Deno.test("the HTTP calls of the manual work as they stand", (t) =>
  withHosts(2, async (_lab, [manager, laptop]) => {
    await manager.must("init");
    const [onSocket, variables, fromAfar, ...life] = blocksOf("docs/start/http.md");
    const script = `set -e; cd "$(mktemp -d)"\n${life.join("")}`;
    const CHANGED = /"to":"from web to db port 5433\/tcp"/;

    await t.step(
      "on the socket",
      async () => assert.match(await manager.sh(onSocket + script), CHANGED),
    );

    await t.step("from a different machine", async () => {
      await User.prepare(laptop);
      const ci = new User(laptop, "ci");
      await ci.logIn(manager, "operator", "--networks", "shop*");
      assert.match(await ci.sh(variables + fromAfar + script), CHANGED);
      assert.deepEqual(await manager.list("networks"), []);
    });

    await t.step("the first example of the README", async () => {
      const [, command] = /^host1# (curl .*)$/m.exec(Deno.readTextFileSync(`${ROOT}README.md`));
      assert.equal(JSON.parse(await manager.sh(command)).name, "shop");
    });

    await t.step("the program with a generated client", async () => {
      const { denoDir } = JSON.parse(
        new TextDecoder().decode(
          new Deno.Command(Deno.execPath(), { args: ["info", "--json"] }).outputSync().stdout,
        ),
      );
      // Hosts have no network, so the packages are those of the project's lock file.
      const deno = `cp ${ROOT}deno.lock .
        deno() { shift; DENO_DIR=${denoDir} DENO_NO_UPDATE_CHECK=1 ${Deno.execPath()} run --cached-only "$@"; }\n`;
      const page = "examples/client/README.md";
      const said = await manager.sh(
        await copyExample(manager, "client") + deno + blocksOf(page)[0],
      );
      assert(said.endsWith(blocksOf(page, "text")[0]), said);
    });
  }));
