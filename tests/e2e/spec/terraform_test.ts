// needs: root vxlan nft by-name
// uses: jq opentofu
/** Runs `examples/terraform` with the real OpenTofu, as a user with a login. */
import assert from "node:assert/strict";
import { withHosts } from "../../lab/cluster/cluster.ts";
import { blocksOf, ROOT } from "../../lab/cluster/examples.ts";
import { User } from "../../lab/cluster/operator.ts";
import { unpackedTree } from "../../lab/cluster/programs.ts";

const [addOperator, create, findDrift, undoDrift, destroy] = blocksOf(
  "examples/terraform/README.md",
);
/** Answers OpenTofu's prompts, and enters the user's copy of the example. */
const BEGIN = `set -e; cd example
export TF_CLI_ARGS=-no-color TF_CLI_ARGS_apply=-auto-approve TF_CLI_ARGS_destroy=-auto-approve\n`;

Deno.test("the example for Terraform works as it stands", (t) =>
  withHosts(2, async (_lab, [manager, laptop]) => {
    await manager.must("init");
    await User.prepare(laptop);
    await laptop.sh(`install ${await unpackedTree("--opentofu")}/tofu /run/homes/
      cp -r ${ROOT}examples/terraform /run/homes/example && chown -R 65534 /run/homes/example`);
    const user = new User(laptop, "terraform");
    const added = await manager.must(...addOperator.trim().split(" ").slice(1));
    await user.sh(added.match(/^agent login .*/m)[0]);

    const run = (script, who = user) => who.sh(BEGIN + script);
    /** The output of a command, followed by its exit status. */
    const attempt = (command, who) =>
      run(`{ ${command.trim()}; } 2>&1 && echo "status 0" || echo "status $?"`, who);
    const configure = (networks) =>
      run(`cat >networks.tf <<'END'\nlocals {\n networks = ${JSON.stringify(networks)}\n}\nEND`);
    const names = async () => (await manager.list("networks")).map(({ name }) => name).sort();
    const idOf = async (name) =>
      (await manager.list("networks")).find((one) => one.name === name).id;
    const specOf = async (name) =>
      JSON.parse(await manager.must("export", name, "--json")).networks[0];
    const shop = { encrypted: true, rules: [] };

    await t.step("it creates the network, and then plans nothing", async () => {
      await run(`tofu fmt -check -diff\n${create}tofu plan -detailed-exitcode\n${findDrift}`);
      const { encrypted, defaultAction, rules } = await specOf("shop");
      assert.deepEqual([encrypted, defaultAction, rules.length], [true, "deny", 2]);
    });

    await t.step("a viewer finds the drift that a plan misses, and it can be undone", async () => {
      const viewer = new User(laptop, "nightly");
      await viewer.logIn(manager, "viewer");
      await manager.must("network", "update", "shop", "--default", "allow");
      await run("tofu plan -detailed-exitcode");
      assert.match(await attempt(findDrift, viewer), /allow.*deny[^]*status 5\n$/);
      await run(undoDrift + findDrift);
      assert.equal((await specOf("shop")).defaultAction, "deny");
    });

    await t.step("an edit keeps the network, and the value of a deleted field", async () => {
      const id = await idOf("shop");
      await configure({ shop, old: { subnet: "10.70.0.0/24" } });
      await run("tofu apply");
      const { defaultAction, rules } = await specOf("shop");
      assert.deepEqual([await idOf("shop"), defaultAction, rules], [id, "deny", []]);
    });

    await t.step("a network is removed before its successor takes the subnet", async () => {
      await configure({ shop, new: { subnet: "10.70.0.0/24" } });
      await run("tofu apply");
      assert.deepEqual(await names(), ["new", "shop"]);
    });

    await t.step("a refused change fails each run, and creates nothing", async () => {
      const wrong = { rules: [{ from: "web", to: "db", ports: [99999] }] };
      await configure({ shop, new: {}, fine: {}, wrong });
      assert.match(await attempt("tofu apply"), /99999[^]*status 1\n$/);
      assert.match(await attempt("tofu plan -detailed-exitcode"), /status 2\n$/);
      assert.deepEqual(await names(), ["new", "shop"]);
    });

    await t.step("destroy spares a network in use, and accepts those that are gone", async () => {
      await manager.must("network", "create", "foreign");
      await manager.must("netns", "add", "web", "new");
      assert.match(await attempt(destroy), /endpoint[^]*status 1\n$/);
      assert.deepEqual(await names(), ["foreign", "new"]);
      await manager.must("netns", "rm", "web");
      assert.match(await attempt(`AGENT_CLUSTER=unknown ${destroy}`), /status 1\n$/);
      await run(destroy);
      assert.deepEqual(await names(), ["foreign"]);
    });

    await t.step("an existing network is adopted, and the last one can be deleted", async () => {
      await configure({ foreign: {} });
      await run("tofu apply");
      await configure({});
      await run("tofu apply");
      assert.deepEqual(await names(), []);
    });
  }));
