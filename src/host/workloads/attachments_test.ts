// needs: root
import assert from "node:assert/strict";
import { eventually } from "../../base/testing/clock.ts";
import { Sleeper } from "../machine/testing/namespaces.ts";
import { HostError } from "../mod.ts";
import { nothingIsLeft, refusal, sanitized, setUp } from "../testing/attachments.ts";

Deno.test("a workload is attached to all requested networks or to none", sanitized, async () => {
  const { manager, host } = await setUp();
  await using _ = manager;
  await using web = await Sleeper.start();
  const networks = [{ network: "shop" }, { network: "nowhere" }];
  await assert.rejects(
    host.attach({ pid: web.pid, networks }),
    refusal("not-found", "/networks/1/network"),
  );
  await nothingIsLeft({ manager, host });
  await manager.cluster.network("bank");
  const made = await host.attach({
    pid: web.pid,
    networks: [{ network: "bank", interface: "eth0" }, { network: "shop" }],
  });
  assert.deepEqual(
    made.interfaces.map(({ networkName, interface: name }) => [networkName, name]),
    [["bank", "eth0"], ["shop", "eth1"]],
  );
});

Deno.test(
  "interface names are chosen once, and a name in use is refused",
  sanitized,
  async () => {
    const { manager, host } = await setUp();
    await using _ = manager;
    await using web = await Sleeper.start();
    const attach = (...names: (string | undefined)[]) =>
      host.attach({
        pid: web.pid,
        networks: names.map((name) => ({ network: "shop", interface: name })),
      });
    await assert.rejects(attach("lo"), refusal("interface-taken", "/networks/0/interface"));
    await assert.rejects(attach("x", "x"), refusal("interface-taken", "/networks/1/interface"));
    await nothingIsLeft({ manager, host });
  },
);

Deno.test(
  "a workload gets the endpoint that is reserved for its name, and the endpoint stays after it",
  sanitized,
  async () => {
    const { manager, host } = await setUp();
    await using _ = manager;
    const { state } = manager.plane;
    const network = state.networkByName("shop");
    assert(network !== undefined);
    const reserved = await manager.cluster.endpoint(network.id, host.record.nodeId, "web");
    await eventually(() => host.agent.projection()?.networks.length === 1);
    await using web = await Sleeper.start();
    // The leader is asked only for the second endpoint, but the error names the field of the client's request.
    await assert.rejects(
      host.attach({
        pid: web.pid,
        name: "web",
        networks: [{ network: "shop" }, { network: "nowhere", ip: "10.64.0.9" }],
      }),
      refusal("not-found", "/networks/1/network"),
    );
    const made = await host.attach({ pid: web.pid, name: "web", networks: [{ network: "shop" }] });
    assert.equal(made.interfaces[0]?.endpointId, reserved);
    await host.agent.workloads.detach(made.id);
    assert.deepEqual([...state.endpoints.keys()], [reserved]);
    assert.equal(host.overlay.interfaces.size, 0);
  },
);

Deno.test(
  "aliases and published ports are those of the endpoint on the first network",
  sanitized,
  async () => {
    const { manager, host } = await setUp();
    await using _ = manager;
    await manager.cluster.network("bank");
    await using web = await Sleeper.start();
    await using other = await Sleeper.start();
    const networks = [{ network: "shop" }, { network: "bank" }];
    const publish = [{ hostPort: 8080, port: 80 }];
    const made = await host.attach({ pid: web.pid, networks, aliases: ["www"], publish });
    const ports = [{ mode: "host", protocol: "tcp", hostAddress: null, hostPort: 8080, port: 80 }];
    assert.deepEqual([made.aliases, made.ports], [["www"], ports]);
    assert.deepEqual(made.dns, {
      nameservers: ["10.64.0.1"],
      search: ["agent.internal"],
      options: ["ndots:0"],
    });
    const shown = made.interfaces.map(({ endpointId }) => {
      const endpoint = manager.plane.state.endpoints.get(endpointId);
      return [endpoint?.aliases, endpoint?.ports];
    });
    assert.deepEqual(shown, [[["www"], ports], [[], []]]);
    await assert.rejects(
      host.attach({ pid: other.pid, networks: [{ network: "bank" }], publish }),
      refusal("port-taken", "/publish/0/hostPort"),
    );
    assert.equal(manager.plane.state.endpoints.size, 2);
  },
);

Deno.test(
  "a reserved endpoint is taken only with what it was reserved with",
  sanitized,
  async () => {
    const { manager, host } = await setUp();
    await using _ = manager;
    const network = manager.plane.state.networkByName("shop");
    assert(network !== undefined);
    const ports = [{
      mode: "host" as const,
      protocol: "tcp" as const,
      hostAddress: null,
      hostPort: 8080,
      port: 80,
    }];
    await manager.cluster.endpoint(network.id, host.record.nodeId, "web", {
      aliases: ["www"],
      ports,
    });
    await eventually(() => host.agent.projection()?.networks.length === 1);
    await using web = await Sleeper.start();
    const request = { pid: web.pid, name: "web", networks: [{ network: "shop" }] };
    const publish = (port: number) => [{ hostPort: 8080, port }];
    await assert.rejects(
      host.attach({ ...request, aliases: ["www", "front"] }),
      refusal("name-taken", "/aliases/1"),
    );
    await assert.rejects(
      host.attach({ ...request, aliases: ["www", "web.example"] }),
      refusal("name-taken", "/aliases/1"),
    );
    await assert.rejects(
      host.attach({ ...request, container: "c1", aliases: ["front"] }),
      refusal("name-taken", "/aliases/0"),
    );
    await assert.rejects(
      host.attach({ ...request, publish: publish(81) }),
      refusal("name-taken", "/publish/0"),
    );
    const aliases = ["www", "web", "web.example"];
    const made = await host.attach({ ...request, container: "c1", aliases, publish: publish(80) });
    assert.deepEqual([made.aliases, made.ports], [["www"], ports]);
  },
);

Deno.test(
  "an attachment that the kernel refuses is undone, and the client gets the kernel's message",
  sanitized,
  async () => {
    const { manager, host } = await setUp();
    await using _ = manager;
    await using web = await Sleeper.start();
    host.overlay.refusesAll = "RTNETLINK says no";
    await assert.rejects(
      host.attach({ pid: web.pid, networks: [{ network: "shop" }] }),
      (error) => {
        assert(error instanceof HostError);
        assert.deepEqual([error.code, error.message], ["kernel-refused", "RTNETLINK says no"]);
        return true;
      },
    );
    host.overlay.refusesAll = null;
    await nothingIsLeft({ manager, host });
  },
);

Deno.test(
  "a second attachment of a workload to one network is refused, and the first one stays",
  sanitized,
  async () => {
    const { manager, host } = await setUp();
    await using _ = manager;
    await using web = await Sleeper.start();
    await using inside = await Sleeper.start(`/proc/${web.pid}/ns/net`);
    const networks = [{ network: "shop" }];
    const made = await host.attach({ pid: web.pid, networks });
    await assert.rejects(
      host.attach({ pid: web.pid, networks }),
      refusal("already-attached", "/pid"),
    );
    await assert.rejects(
      host.attach({ pid: inside.pid, networks }),
      refusal("already-attached", "/pid"),
    );
    await assert.rejects(
      host.attach({ netns: `/proc/${web.pid}/ns/net`, networks }),
      refusal("already-attached", "/netns"),
    );
    // The named process ends, but the workload goes on.
    await web.end();
    await host.overlay.settled();
    assert.deepEqual(host.agent.workloads.attachments().map(({ id }) => id), [made.id]);
    await inside.end();
    await nothingIsLeft({ manager, host });
  },
);

Deno.test("a workload joins and leaves its networks one by one", sanitized, async () => {
  const { manager, host } = await setUp();
  await using _ = manager;
  await manager.cluster.network("mail");
  await using web = await Sleeper.start();
  const first = await host.attach({ pid: web.pid, networks: [{ network: "shop" }] });
  await host.attach({ netns: `/proc/${web.pid}/ns/net`, networks: [{ network: "mail" }] });
  const interfaces = () =>
    [...host.overlay.interfaces.values()].map((one) => `${one.interfaceName} ${one.target.kind}`);
  assert.deepEqual(interfaces(), ["eth0 pid", "eth1 pid"], "the data plane sees one workload");
  await host.agent.workloads.detach(first.id);
  assert.deepEqual(interfaces(), ["eth1 path"]);
});
