// needs: root
import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { eventually } from "../../base/testing/clock.ts";
import { commit } from "../../manager/cluster/testing/plane.ts";
import type { Attachment } from "../../model/mod.ts";
import { Level } from "../../protocol/mod.ts";
import { Sleeper } from "../machine/testing/namespaces.ts";
import { nothingIsLeft, refusal, sanitized, setUp } from "../testing/attachments.ts";
import type { TestHost } from "../testing/cluster.ts";

const WEB = { name: "web", aliases: ["www"], networks: [{ network: "shop" }] };

const endpointOf = ({ interfaces: [one] }: Attachment) => [one?.endpointId, one?.ip, one?.mac];
const diskCopy = ({ directory }: TestHost) => `${directory}/projection.json`;
const copies = (host: TestHost) =>
  [host.directory, host.runDirectory].flatMap((directory) =>
    [...Deno.readDirSync(directory)].filter(({ name }) => name === "projection.json")
  ).length;
const faultOf = ({ agent }: TestHost, code: string) =>
  agent.status().hostFaults?.find((fault) => fault.code === code)?.arguments;

/** A host with the workload `web`, whose endpoint is on the disk. */
async function withWeb() {
  const { manager, host } = await setUp({ featureLevel: Level.edge });
  const web = await Sleeper.start();
  const made = await host.attach({ ...WEB, pid: web.pid });
  await eventually(() =>
    copies(host) === 2 && Deno.readTextFileSync(diskCopy(host)).includes('"web"')
  );
  return {
    manager,
    host,
    web,
    made,
    async [Symbol.asyncDispose]() {
      await manager[Symbol.asyncDispose]();
      await web.end();
    },
  };
}

for (const event of ["crash", "restart of the agent", "reboot"] as const) {
  Deno.test(
    `after a ${event}, a workload has its endpoint without a leader`,
    sanitized,
    async () => {
      await using scene = await withWeb();
      const { manager, host, web, made } = scene;
      const port = await manager.stopListening();
      await eventually(() => !host.agent.connected);
      if (event !== "crash") await host.stop();
      await web.end();
      if (event === "reboot") await host.reboot();
      else if (event !== "crash") host.start();
      await eventually(() => host.agent.workloads.attachments().length === 0);
      await using successor = await Sleeper.start();
      const again = await host.attach({ ...WEB, pid: successor.pid });
      assert.deepEqual(endpointOf(again), endpointOf(made));
      assert.equal(
        host.bootKeys.pair === null,
        event !== "crash",
        "only a leader frees a boot key",
      );

      // The takeover is on the disk, or the next process would have the endpoint deleted.
      await host.stop();
      await manager.listen(port);
      host.start();
      await host.agent.ready;
      assert.deepEqual(host.agent.workloads.attachments().map(endpointOf), [endpointOf(made)]);
      await successor.end();
      await nothingIsLeft({ manager, host });
    },
  );
}

Deno.test("a held endpoint goes when a leader answers", sanitized, async () => {
  await using scene = await withWeb();
  const { manager, host, web } = scene;
  const port = await manager.stopListening();
  await eventually(() => host.agent.worksAlone);
  await web.end();
  await eventually(() => faultOf(host, "works-alone")?.held === "1");
  await manager.listen(port);
  await nothingIsLeft(scene);
  assert.equal(host.agent.status().aloneSince, undefined);
});

Deno.test("an endpoint that was reported gone is not used after a reboot", sanitized, async () => {
  await using scene = await withWeb();
  const { manager, host, web, made } = scene;
  const lagging = Deno.readFileSync(diskCopy(host));
  await host.agent.workloads.detach(made.id);
  await nothingIsLeft(scene);
  await host.stop();
  await manager.stopListening();
  Deno.writeFileSync(diskCopy(host), lagging);
  await host.reboot();
  await host.agent.startedAlone;
  assert.equal(host.agent.projection()?.networks[0]?.endpoints[0]?.name, "web");
  const signal = AbortSignal.timeout(500);
  await assert.rejects(host.attach({ ...WEB, pid: web.pid }, { signal }), refusal("unavailable"));
});

Deno.test("a copy that lags behind ends no attachment", sanitized, async () => {
  await using scene = await withWeb();
  const { manager, host } = scene;
  const lagging = Deno.readFileSync(diskCopy(host));
  await using later = await Sleeper.start();
  const { id } = await host.attach({ pid: later.pid, networks: WEB.networks });
  await host.stop();
  await manager.stopListening();
  Deno.writeFileSync(diskCopy(host), lagging);
  await host.reboot();
  await host.agent.startedAlone;
  assert(host.agent.workloads.attachments().some((one) => one.id === id));
});

Deno.test("the copies are void after an older release has run", sanitized, async () => {
  await using scene = await withWeb();
  const { manager, host } = scene;
  await host.stop();
  const port = await manager.stopListening();
  // What each of them does at its start.
  const database = new DatabaseSync(`${host.directory}/attachments.db`);
  database.exec(`UPDATE attachment SET record = replace(record, '"asking"', '"abandoned"')`);
  database.close();
  host.start();
  assert.match(faultOf(host, "projection-not-kept")?.reason ?? "", /an older agent has run/);
  assert.equal(copies(host), 0);
  await manager.listen(port);
  await eventually(() => copies(host) === 2 && faultOf(host, "projection-not-kept") === undefined);
});

Deno.test("the setting deletes the copies, and no endpoint is held", sanitized, async () => {
  await using scene = await withWeb();
  const { manager, host, web, made } = scene;
  const { plane, cluster } = manager;
  const settings = { workAlone: "off" } as const;
  await commit(plane, cluster.manager, { kind: "cluster.update", body: { settings } });
  await eventually(() => copies(host) === 0);
  await manager.stopListening();
  await eventually(() => !host.agent.connected);
  await host.agent.workloads.detach(made.id);
  const signal = AbortSignal.timeout(500);
  await assert.rejects(host.attach({ ...WEB, pid: web.pid }, { signal }), refusal("unavailable"));
});
