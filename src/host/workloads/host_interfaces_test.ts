// needs: root
import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { eventually } from "../../base/testing/clock.ts";
import type { HostInterfaceRequest } from "../../model/mod.ts";
import { Level } from "../../protocol/mod.ts";
import { NamedNamespace } from "../machine/testing/namespaces.ts";
import { nothingIsLeft, refusal, sanitized, setUp } from "../testing/attachments.ts";

type Scene = Awaited<ReturnType<typeof setUp>> & {
  attach(network: string, request?: HostInterfaceRequest): Promise<{ ip: string }>;
};

const DATABASE = [{ protocol: "tcp", first: 5432, last: 5432 }] as const;

function test(name: string, body: (scene: Scene) => Promise<void>): void {
  Deno.test(name, sanitized, async () => {
    const { manager, host } = await setUp({ featureLevel: Level.routes });
    await using _ = manager;
    const { signal } = new AbortController();
    await body({
      manager,
      host,
      attach: (network, request = {}) => host.agent.interfaces.attach(network, request, signal),
    });
  });
}

/** The host's links as the kernel is asked for them. */
function links({ host }: Scene) {
  return [...host.overlay.interfaces.values()].map(({ interfaceName, target }) => [
    interfaceName,
    target.kind === "host" ? target.openPorts : null,
  ]);
}

test("equal requests make one interface, and each network has its own ports", async (scene) => {
  const { manager, host, attach } = scene;
  await manager.cluster.network("bank");
  const [first, second] = await Promise.all([attach("shop"), attach("shop")]);
  assert.deepEqual(first, second);
  await attach("bank", { openPorts: DATABASE });
  assert.deepEqual(links(scene), [["ag-shop", []], ["ag-bank", DATABASE]]);
  await attach("shop", { openPorts: DATABASE });
  await attach("shop");
  await attach("bank", { openPorts: [] });
  assert.deepEqual(links(scene), [["ag-shop", DATABASE], ["ag-bank", []]]);
  assert.deepEqual(host.agent.workloads.attachments(), []);
  await host.agent.interfaces.detach("shop");
  await host.agent.interfaces.detach("bank");
  await nothingIsLeft(scene);
  await assert.rejects(host.agent.interfaces.detach("shop"), refusal("not-found"));
});

test("a refused request changes nothing", async (scene) => {
  const { host, attach } = scene;
  await assert.rejects(attach("nowhere"), refusal("not-found"));
  await assert.rejects(
    attach("shop", { ip: "192.0.2.9" }),
    refusal("address-outside-subnet", "/ip"),
  );
  using named = new NamedNamespace();
  await host.attach({ netns: named.path, name: "one", networks: [{ network: "shop" }] });
  await assert.rejects(attach("shop"), refusal("name-taken", "/name"));
  await attach("shop", { name: "proxy" });
  const before = host.agent.interfaces.list();
  await assert.rejects(
    attach("shop", { name: "other", openPorts: DATABASE }),
    refusal("already-attached", "/name"),
  );
  await assert.rejects(attach("shop", { hasPods: true }), refusal("invalid-value", "/hasPods"));
  assert.deepEqual(host.agent.interfaces.list(), before);
});

test("an interface outlasts a reboot, in no row that an older agent reads", async (scene) => {
  const { host, attach } = scene;
  const { ip } = await attach("shop", { openPorts: DATABASE });
  await host.stop();
  const database = new DatabaseSync(`${host.directory}/attachments.db`);
  assert.deepEqual(database.prepare("SELECT id FROM attachment WHERE id != 'mark'").all(), []);
  database.close();
  await host.reboot();
  // No projection has come yet.
  assert.deepEqual(host.agent.interfaces.list().map((one) => [one.ip, one.isUp]), [[ip, false]]);
  await assert.rejects(host.agent.interfaces.detach("shop"), refusal("unavailable"));
  await eventually(() => host.agent.interfaces.list()[0]?.isUp === true);
  assert.deepEqual(links(scene), [["ag-shop", DATABASE]]);
});

test("an interface gets pods with its address, and then only Kubernetes takes it off", async (scene) => {
  const { manager, host, attach } = scene;
  const kubernetes = { podRange: "10.244.0.0/16", serviceRange: "10.96.0.0/12" };
  await manager.cluster.network("pods", { kubernetes });
  const { ip } = await attach("pods", { name: "node", openPorts: DATABASE });
  await attach("pods", { hasPods: true });
  await attach("pods");
  assert.deepEqual(
    host.agent.interfaces.list().map((one) => [one.name, one.ip, one.openPorts, one.hasPods]),
    [["node", ip, DATABASE, true]],
  );
  await assert.rejects(host.agent.interfaces.detach("pods"), refusal("in-use"));
  await host.agent.interfaces.detach("pods", { withPods: true });
  await nothingIsLeft(scene);
});

Deno.test("a leader that knows no host's endpoint is not asked for one", sanitized, async () => {
  const { manager, host } = await setUp();
  await using _ = manager;
  const attaching = host.agent.interfaces.attach("shop", {}, new AbortController().signal);
  await assert.rejects(attaching, refusal("upgrade-needed"));
});
