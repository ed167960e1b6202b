/** The warnings about members of a cluster that may wait for each other behind virtual IPs. */
import assert from "node:assert/strict";
import { addedServiceWarnings } from "../clients/cli/commands/service/member_warnings.ts";
import { Scene } from "./testing/cli_scene.ts";

const WARNING =
  /If etcd1, etcd2 form a cluster and their health checks .*tasks\.etcd1.*service rm \w+ etcd1 etcd2$/m;

const checked = (port, more) => ({
  image: "server",
  ports: [`${port}:80`],
  healthcheck: { test: "check" },
  ...more,
});
const pair = (more, [one, other] = ["etcd1", "etcd2"]) => ({
  [one]: checked(8001, more),
  [other]: checked(8002, more),
});
const fileOf = (services) => JSON.stringify({ name: "app", services });
const PEERS = "--initial-cluster a=http://etcd1:2380,b=http://etcd2:2380";

Deno.test("apply --services warns about members with health checks, even in a dry run", async () => {
  await using scene = new Scene();
  for (
    const more of [
      { command: PEERS },
      { environment: { SEEDS: "ETCD1,etcd2" } },
      { volumes: ["/data"] },
    ]
  ) {
    for (const flags of ["--services --dry-run", "--services"]) {
      const { code, stderr } = await scene.run(`apply f ${flags}`, fileOf(pair(more)));
      assert.equal(code, 0, stderr);
      assert.match(stderr, WARNING);
    }
  }
  const unnumbered = fileOf(pair({ command: "--join north,south" }, ["north", "south"]));
  await scene.must("network rm app_default");
  const { items } = JSON.parse(await scene.must("apply f --services --json", unnumbered));
  assert.match(items[0].warnings.join(), /If north, south form a cluster/);
});

Deno.test("apply does not suggest --services for such members", async () => {
  await using scene = new Scene();
  const file = fileOf({ ...pair({ command: PEERS }), web: checked(8080, { image: "web" }) });
  const { stdout, stderr } = await scene.run("apply f", file);
  assert.deepEqual(stdout.match(/(?<=agent service add app_default )\w+/g), ["web"]);
  assert.doesNotMatch(stderr, /health check/);
});

Deno.test("apply --services does not warn about web services, or members that follow the advice", async () => {
  await using scene = new Scene();
  for (
    const services of [
      { web: checked(8001, { deploy: { replicas: 3 }, volumes: ["/data"], command: "web" }) },
      pair({}, ["web1", "web2"]),
      {
        front: checked(8001, { image: "front", environment: ["API=http://back"] }),
        back: checked(8002, { image: "back", environment: ["ORIGIN=http://front"] }),
      },
      pair({ command: PEERS, healthcheck: undefined }),
      pair({ command: PEERS, healthcheck: { disable: true } }),
      pair({ command: PEERS, healthcheck: { test: ["NONE"] } }),
      pair({ command: PEERS.replaceAll("//", "//tasks."), volumes: ["/data"] }),
      pair({ command: PEERS, ports: [{ target: 80, published: 8001, mode: "host" }] }),
    ]
  ) {
    const { code, stderr } = await scene.run("apply f --services --dry-run", fileOf(services));
    assert.equal(code, 0, stderr);
    assert.doesNotMatch(stderr, /health check/, fileOf(services));
  }
});

Deno.test("service add and a specification warn once about numbered services", async () => {
  await using scene = new Scene();
  await scene.must("network create shop");
  const add = async (name) =>
    (await scene.run(`service add shop ${name} --port 80 --check tcp`)).stderr;
  assert.equal(await add("web") + await add("etcd1"), "");
  assert.match(await add("etcd2"), WARNING);
  assert.equal(await add("etcd2") + await add("api"), "");

  const services = ["etcd1", "etcd2"].map((name) => ({ name, port: 80 }));
  const file = JSON.stringify({ networks: [{ name: "store", services }] });
  assert.match((await scene.run("apply f", file)).stderr, WARNING);
  assert.equal((await scene.run("apply f", file)).stderr, "");
});

Deno.test("service add warns once about a service whose replicas are all starting", () => {
  const warningOf = (states, before = []) => {
    const replicas = states.map((state) => ({ state }));
    return addedServiceWarnings("shop", { name: "db", replicas }, before).join();
  };
  assert.match(warningOf(["starting", "starting"]), /health check.*tasks\.db/);
  assert.equal(warningOf(["starting"], ["db"]) + warningOf(["starting", "ready"]), "");
});
