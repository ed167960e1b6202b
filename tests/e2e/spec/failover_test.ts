// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { withCluster } from "../../lab/cluster/cluster.ts";
import { leaderOf, voters } from "../../lab/cluster/managers.ts";
import { waitFor } from "../../lab/cluster/wait.ts";

const COUNT = 150;

/** Each part of each network has the version. */
function fileOf(version: number): string {
  const networks = Array.from({ length: COUNT }, (_, at) => ({
    name: `n${at}`,
    labels: { version: `${version}` },
    rules: [{ from: "web", to: "db", ports: [version] }],
    routes: [{ prefix: `172.20.${at}.${version}/32`, node: "host1" }],
    services: [{ name: "db", ports: [{ port: version }] }],
  }));
  return JSON.stringify({ networks });
}

Deno.test("a leader that is killed during an apply leaves each network old or new", () =>
  withCluster(3, async ({ hosts, manager }) => {
    await voters(hosts, 3);
    await manager.socket.patch("/v1/cluster", { settings: { managerTiming: "wide-area" } });
    for (const { lab } of hosts) {
      for (const version of [1, 2]) {
        Deno.writeTextFileSync(lab.path(`/run/${version}.json`), fileOf(version));
      }
    }
    await manager.must("apply", "/run/1.json");
    // On the leader's own socket, the command ends with it. Any other host would go on with the next leader.
    const leader = await leaderOf(hosts);
    const applying = leader.agent("apply", "/run/2.json");
    await waitFor(
      "the first change",
      async () => (await leader.socket.get("/v1/networks/n1")).labels.version === "2",
    );
    await leader.killAgent();
    assert.match((await applying).stderr, /Stopped at n\d+, after/);

    const next = await leaderOf(hosts.filter((host) => host !== leader));
    const versions = JSON.parse(await next.must("export", "--json")).networks.map((
      { labels, rules, routes, services },
    ) =>
      [
        labels.version,
        rules.map(({ ports }) => ports),
        routes.map(({ prefix }) => prefix.at(-4)),
        services.map(({ ports }) => ports[0].port),
      ].join()
    );
    assert.equal(versions.length, COUNT);
    assert.deepEqual(new Set(versions), new Set(["1,1,1,1", "2,2,2,2"]));
    await next.must("apply", "/run/2.json");
    await next.must("apply", "/run/2.json", "--check");
  }, { managers: 3 }));
