// needs: root vxlan by-name
import assert from "node:assert/strict";
import type { LoginFacts } from "../../src/clients/login/mod.ts";
import type { AuthorityView, TokenView } from "../../src/protocol/schema/mod.ts";
import { AGENT, Cluster, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { leaderOf, voters } from "../lab/cluster/managers.ts";
import { User } from "../lab/cluster/operator.ts";
import { waitFor } from "../lab/cluster/wait.ts";

/** Command lines, and the least role that may run each. */
const RIGHTS: readonly (readonly [line: string, least: "viewer" | "operator" | "root"])[] = [
  ["node ls", "viewer"],
  ["operator ls", "viewer"],
  ["network create shop", "operator"],
  ["endpoint add shop --node host4 --name web", "operator"],
  ["node update host4 --label rack=a", "operator"],
  ["token create --lifetime 3000d", "operator"],
  ["token create --role manager", "root"],
  ["node promote host4", "root"],
  ["node demote host3", "root"],
  ["node rm host3", "root"],
  ["backup stolen", "root"],
  ["autolock enable", "root"],
  ["operator add mallory", "root"],
  ["operator extend vera", "root"],
  ["operator rm vera", "root"],
];

/** Sends one request with OpenSSL and the PEM files, and stays until the manager ends the connection. */
function openssl(
  { directory, serverName }: LoginFacts,
  manager: ClusterHost,
  connection: string,
): string {
  return `printf 'GET /openapi.json HTTP/1.1\\r\\nHost: a\\r\\nConnection: ${connection}\\r\\n\\r\\n' | ` +
    `openssl s_client -quiet -connect ${manager.address}:7443 -verify_return_error -verify_hostname ${serverName} ` +
    `-CAfile ${directory}/roots.pem -cert ${directory}/certificate.pem -key ${directory}/key.pem 2>&1`;
}

async function assertRefused(user: User, line: string, reason: RegExp): Promise<void> {
  const { status, stderr } = await user.agent(...line.split(" "));
  assert.equal(status, 1, `${user.name}: ${line}: ${stderr}`);
  assert.match(stderr, reason, `${user.name}: ${line}`);
}

Deno.test("operators", (t) =>
  withHosts(5, async (_lab, hosts) => {
    const cluster = await Cluster.form(hosts.slice(0, 4), { managers: 3 });
    const [managers, laptop] = [hosts.slice(0, 3), hosts[4]];
    assert(laptop !== undefined);
    await Promise.all([voters(managers, 3), User.prepare(laptop)]);
    const user = (name: string) => new User(laptop, name);
    const [olga, vera, brief] = [user("olga"), user("vera"), user("brief")];
    const olgas = await olga.logIn(cluster.host(2), "operator");
    const veras = await vera.logIn(cluster.host(3), "viewer");
    await brief.logIn(cluster.host(1), "viewer", "--expires", "12s");
    const read = (name: string) => Deno.readTextFileSync(laptop.lab.path(`/run/${name}`));
    laptop.start([
      "sh",
      "-c",
      'exec "$@" >/run/events 2>/run/errors',
      "sh",
      ...vera.command("events", "-f"),
    ]);

    await t.step("a token logs in one machine, and other programs can use its files", async () => {
      await assertRefused(
        user("thief"),
        `login 192.0.2.1 --token ${olgas.token}`,
        /This token has already/,
      );
      assert.equal(
        await laptop.sh(`stat -c %a ${olgas.directory} ${olgas.directory}/key.pem`),
        "700\n600\n",
      );
      assert.match(
        await laptop.sh(`${openssl(veras, cluster.host(2), "close")}; true`),
        /HTTP.1.1 200/,
      );
    });

    await t.step("a viewer only reads, and an operator gets no rights of a manager", async () => {
      for (const [line, least] of RIGHTS) {
        for (const [one, may] of [[vera, least === "viewer"], [olga, least !== "root"]] as const) {
          await (may ? one.must(...line.split(" ")) : assertRefused(one, line, /not-permitted/));
        }
      }
    });

    await t.step("an operator finds the next leader", async () => {
      const leader = await leaderOf(managers);
      await leader.killAgent();
      await olga.must("network", "create", "bank");
      await leader.restartAgent();
      await voters(managers, 3);
    });

    await t.step(
      "a removed operator loses its connections and tokens within a second",
      async () => {
        const tokens = async () =>
          (await cluster.manager.list<TokenView>("tokens"))
            .filter(({ expiresAt }) =>
              Math.abs(Date.parse(expiresAt) - Date.parse(olgas.expiresAt)) < 2000
            );
        assert.equal((await tokens()).length, 1, "its token ends when it does");
        const open = managers.map((one) =>
          laptop.start(["sh", "-c", `${openssl(olgas, one, "keep-alive")} >/run/${one.name}`])
        );
        await waitFor("answers", () =>
          managers.every(({ name }) => read(name).includes("HTTP/1.1 200")));
        await cluster.manager.sh(`SUDO_USER=bob ${AGENT} operator rm olga`);
        const removedMs = performance.now();
        await Promise.all(open.map(({ status }) =>
          status
        ));
        assert(performance.now() - removedMs < 1000, `it took ${performance.now() - removedMs} ms`);
        await assertRefused(olga, "node ls", /it was removed/);
        assert.deepEqual(await tokens(), []);
      },
    );

    await t.step("rights end by themselves, and root can extend them", async () => {
      await waitFor(
        "the end",
        async () => /brief +viewer +expired/.test(await vera.must("operator", "ls")),
      );
      await assertRefused(brief, "node ls", /has expired.*agent operator extend brief/);
      await cluster.manager.must("operator", "extend", "brief", "--expires", "1h");
      await brief.must("node", "ls");
      await brief.must("logout");
      await assertRefused(brief, "login", /not logged in/);
    });

    await t.step("a login that was idle and read-only works after two root rotations", async () => {
      const pipeline = user("pipeline");
      const facts = await pipeline.logIn(cluster.manager, "operator");
      await laptop.sh(`chmod -R a-w ${facts.directory}`);
      const rotated = (number: number) =>
        waitFor("the next root", async () => {
          const { rootNumber, rotation } = await cluster.manager.socket.get<AuthorityView>(
            "/v1/ca/status",
          );
          return rootNumber === number && rotation === "none";
        });
      await cluster.manager.must("node", "rm", "host3");
      await rotated(1);
      await cluster.manager.must("ca", "rotate");
      await rotated(2);
      await pipeline.must("network", "create", "later");
      const withFiles = () => laptop.sh(`${openssl(facts, cluster.manager, "close")}; true`);
      assert.doesNotMatch(await withFiles(), /HTTP.1.1 200/);
      await laptop.sh(`chmod -R u+w ${facts.directory}`);
      await pipeline.must("login");
      assert.match(await withFiles(), /HTTP.1.1 200/);
    });

    await t.step("following events ends when its reader has ended", async () => {
      await cluster.manager.sh(`timeout 20 sh -c '${AGENT} events --follow | true'`);
    });

    await t.step("a command about one host says that a login does not serve it", async () => {
      assert.match((await vera.agent("status")).stderr, /login works only for cluster-wide/);
    });

    await t.step("events tell all of it, once each", async () => {
      await waitFor("the last event", () => read("events").includes("created network later"));
      const lines = read("events").split("\n").filter((line) => line.includes("olga"));
      const expected = [
        /root on host2.* added operator olga: role operator, lifetime 90 days$/,
        /operator olga logged in$/,
        /operator olga created network shop: subnet 10/,
        /operator olga created endpoint web: network shop, node host4/,
        /operator olga changed node host4: label rack none → a$/,
        /operator olga created token \w+: role worker/,
        /operator olga created network bank/,
        /root on host1 \(bob, says the host\) removed operator olga/,
      ];
      assert.equal(lines.length, expected.length, read("events"));
      expected.forEach((pattern, place) => assert.match(lines[place] ?? "", pattern));
    });
  }));
