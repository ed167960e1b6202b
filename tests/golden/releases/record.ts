/**
 * Records what a release stores, as `tests/golden/releases/COMMIT.tar.gz`. Run it once for each release, as root:
 *
 *     $(./scripts/setup) run -A tests/golden/releases/record.ts COMMIT
 *
 * | in the archive | what it is |
 * |---|---|
 * | `manager`, `worker` | state directories, after `kill -9` |
 * | `run` | the worker's run directory |
 * | `backup` | made after the last write |
 * | `login` | an operator's login, if the release has them |
 * | `recorded.json` | the backup's key, a token, and what the release's API has said of the cluster |
 *
 * The keys in it are those of a cluster that has lived for a few seconds in the lab.
 */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import type { OperatorCreated } from "../../../src/protocol/schema/mod.ts";
import { RUN_DIR, STATE_DIR, withHosts } from "../../lab/cluster/cluster.ts";
import { releasedProgram } from "../../upgrade/rolling.ts";
import { storedObjects } from "../../upgrade/stored_objects.ts";
import type { Recorded } from "./recordings.ts";

const [commit = ""] = Deno.args;
const program = await releasedProgram(commit);
const directory = Deno.makeTempDirSync();

async function sh(script: string): Promise<void> {
  const options: Deno.CommandOptions = { args: ["-ec", script], cwd: directory, stderr: "inherit" };
  assert.ok((await new Deno.Command("sh", options).output()).success, script);
}

await withHosts(2, async (_lab, [manager, worker]) => {
  assert.ok(manager && worker);
  await manager.lab.exec(program, "init");
  await manager.createNetwork("gone");
  await manager.createNetwork("shop", { labels: { tier: "web" } });
  await manager.createNetwork("secret", { encrypted: true });
  // A recovered store begins with a snapshot. All that follows is in its log.
  await manager.killAgent("TERM");
  await manager.lab.exec(program, "init", "--recover");
  const { token } = await manager.createToken({ uses: 2 });
  await worker.lab.exec(program, "join", manager.address, "--token", token);
  await manager.socket.patch(`/v1/nodes/${worker.name}`, { labels: { zone: "a" } });
  await manager.socket.delete("/v1/networks/gone");
  await manager.createNetwork("zone", { allowedNodes: { ids: [], labels: { zone: "a" } } });
  const { attachment } = await worker.addWorkload("web", ["shop", "zone"], { name: "web" });
  const operator = await manager.socket.request("POST", "/v1/operators", {
    name: "ada",
    role: "viewer",
  });
  if (operator.status !== 404) {
    const login = ["login", manager.address, "--token", (operator.body as OperatorCreated).token];
    await worker.lab.exec("env", "XDG_CONFIG_HOME=/run/config", program, ...login);
    await sh(`cp -r ${worker.lab.path("/run/config/agent/default")} login`);
  }
  // The kill leaves the last entry on the disk as one that is not known to be committed.
  await manager.socket.post("/v1/networks/shop/endpoints", { name: "last", node: worker.name });
  const { file, key } = await manager.socket.post<{ file: string; key: string }>(
    "/v1/cluster/backup",
    {},
  );
  const objects = await storedObjects(manager);
  const recorded: Recorded = { key, token, attachmentId: attachment.id, objects };
  for (const host of [manager, worker]) await host.killAgent();
  Deno.writeFileSync(`${directory}/backup`, Uint8Array.fromBase64(file, { alphabet: "base64url" }));
  Deno.writeTextFileSync(`${directory}/recorded.json`, JSON.stringify(recorded, null, 2));
  const sources = {
    manager: manager.lab.path(STATE_DIR),
    worker: worker.lab.path(STATE_DIR),
    run: worker.lab.path(RUN_DIR),
  };
  for (const [name, from] of Object.entries(sources)) {
    const skipped = "--exclude='runtime*' --exclude=agent.log --exclude=agent.sock";
    await sh(`mkdir ${name}; tar -C ${from} ${skipped} -c . | tar -C ${name} -x`);
  }
});
await sh(
  `tar --sort=name -c * | gzip -9n >${fileURLToPath(new URL(`${commit}.tar.gz`, import.meta.url))}`,
);
Deno.removeSync(directory, { recursive: true });
