// needs: root vxlan nft rules
import assert from "node:assert/strict";
import { withCluster } from "../../lab/cluster/cluster.ts";
import { ask, serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";

Deno.test("a network in use is closed by what its hosts have counted, and its rules are a file", (t) =>
  withCluster(2, async ({ hosts: [one, two] }) => {
    const agent = (line: string) => one.agent(...line.split(" "));
    const must = (line: string) => one.must(...line.split(" "));
    const listed = (pattern: RegExp) =>
      waitFor(`${pattern}`, async () => {
        const list = await must("rule ls shop");
        assert.match(list, pattern);
        return list;
      });
    const save = (text: string) => Deno.writeTextFileSync(one.lab.path("/run/shop.rules"), text);
    await must("network create shop --default count");
    const db = await two.addWorkload("db", ["shop"], { name: "db" });
    const web = await one.addWorkload("web", ["shop"], { name: "web" });
    await serve(db);
    const connects = async () => await ask(web, db.ip) !== null;

    await t.step("the command that the list offers allows the connection", async () => {
      await waitFor("a connection", connects);
      const list = await listed(/would refuse them:\n.*\nweb +db +80\/tcp +\d+ +agent rule add/);
      await must(/agent (rule add .*)/.exec(list)?.[1] ?? "");
      await listed(/Nothing would be refused/);
      await must("network update shop --default deny");
      await waitFor(
        "a counted connection",
        async () => await connects() && /80\/tcp +all +[1-9]/.test(await must("rule ls shop")),
      );
    });

    const exported = await must("rule export shop");
    await t.step("a wrong line is named, and nothing changes", async () => {
      assert.equal(exported, "default deny\n\nallow from web to db port 80/tcp\n");
      save("default allow\r\nallow from web to db\r\nallow from host:host9 to db\r\n");
      const { status, stderr } = await agent("rule apply shop /run/shop.rules");
      assert.match(stderr, /shop.rules, line 3: There is no node "host9"/);
      assert.deepEqual([status, await must("rule export shop")], [1, exported]);
    });

    await t.step("a file of 2,000 rules replaces the rule, which then allows nothing", async () => {
      const lines = Array.from(
        { length: 2000 },
        (_, at) => `allow from job${at} to db port 80\r\n`,
      );
      save(`\ufeff${lines.join("")}`);
      assert.match(
        await must("rule apply shop /run/shop.rules"),
        /^- allow from web to db port 80/,
      );
      await waitFor(
        "the rule to end",
        async () =>
          !await connects() && /Refused:\n.*\nweb +db +80\/tcp/.test(await must("rule ls shop")),
      );
      assert.match((await agent("rule add shop --from web --to db")).stderr, /at most 2000 rules/);
      assert.match(await must("rule rm shop --from job7 --to db --port 80"), /^[a-z2-7]{12}\n$/);
    });

    await t.step("a host that does not answer is named", async () => {
      await two.killAgent();
      assert.match((await agent("rule ls shop")).stderr, /Counts from host2/);
    });
  }));
