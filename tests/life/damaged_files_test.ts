// needs: root vxlan
import assert from "node:assert/strict";
import { STATE_DIR, withCluster } from "../lab/cluster/cluster.ts";

const DAMAGES = {
  "empty": ": >$f",
  "cut off": "truncate -s $(($(stat -c %s $f) / 3)) $f",
  "missing": "rm $f",
};
const FILES = [
  "node.json",
  "tls/identity.pem",
  "tls/roots.pem",
  "store/data.key",
  "store/floor",
  "store/log.db",
  "attachments.db",
];
/** Half of the floor is still a whole record, and an empty database has no attachments. */
const CASES = FILES.flatMap((file) =>
  Object.entries(DAMAGES).map(([damage, script]) => [file, damage, script] as const)
).filter(([file, damage]) =>
  !["store/floor cut off", "attachments.db empty"].includes(`${file} ${damage}`)
);

Deno.test("a damaged file is named with advice, and all is well when it is back", (t) =>
  withCluster(2, async (cluster) => {
    const { manager } = cluster;
    await manager.createNetwork("shop");
    await t.step("only root can read the state directory and its files", async () => {
      assert.equal(
        await manager.sh(`find ${STATE_DIR} -name 'runtime*' -prune -o -perm /077 -print`),
        "",
      );
    });
    await manager.killAgent("TERM");
    const whileDamaged = async (file: string, script: string, ...command: readonly string[]) => {
      await manager.sh(`f=${STATE_DIR}/${file}; cp -p $f /run/good; ${script}`);
      const { status, stderr } = await manager.agent(...command);
      await manager.sh(`cp -p /run/good ${STATE_DIR}/${file}`);
      assert.equal(status, 1);
      return stderr.trim().split("\n").at(-1) ?? "";
    };
    for (const [file, damage, script] of CASES) {
      await t.step(`${file} is ${damage}`, async () => {
        const line = await whileDamaged(file, script, "run");
        assert.match(
          line,
          new RegExp(`^agent: .*${STATE_DIR}.*${file.split("/").at(-1)}.*(Put|Copy|[Rr]estore) `),
        );
        assert.doesNotMatch(line, /defect|[Ii]nternal error|agent init/);
      });
    }
    for (const file of ["node.json", "tls/identity.pem"]) {
      await t.step(`${file} is a worker's`, async () => {
        Deno.copyFileSync(
          cluster.host(2).lab.path(`${STATE_DIR}/${file}`),
          manager.lab.path("/run/foreign"),
        );
        assert.match(
          await whileDamaged(file, "cp /run/foreign $f", "run"),
          /one of the two files is wrong/,
        );
      });
    }
    await t.step(
      "`agent init` does not replace the store of a host that has lost its record",
      async () => {
        assert.match(
          await whileDamaged("node.json", "rm $f", "init"),
          /is already a member of a cluster/,
        );
      },
    );
    await manager.restartAgent();
    assert.match(await manager.must("network", "ls"), /shop/);
    await t.step("the advice for lost attachments helps, also after a crash", async () => {
      await manager.addWorkload("web", ["shop"]);
      await manager.killAgent();
      await manager.sh(`rm ${STATE_DIR}/attachments.db`);
      const [, command = "false"] = /`(.*?)`/.exec((await manager.agent("run")).stderr) ?? [];
      await manager.sh(command);
      await manager.restartAgent();
      await manager.attachWorkload("web", ["shop"]);
    });
  }));

Deno.test("a host leaves although its runtime is a mount point", () =>
  withCluster(1, async ({ manager }) => {
    await manager.killAgent("TERM");
    await manager.sh(
      `cd ${STATE_DIR}; rm runtime; mkdir -m 700 runtime; mount --bind runtime.shared runtime`,
    );
    // A compiled program unpacks nothing.
    if (Deno.env.get("AGENT_FORM") === "compiled") {
      await manager.sh(`touch ${STATE_DIR}/runtime/lock`);
    }
    await manager.must("leave", "--force");
    assert.notEqual(await manager.sh(`ls -A ${STATE_DIR}/runtime`), "");
    await manager.must("init");
  }));
