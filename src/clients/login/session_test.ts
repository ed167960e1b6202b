import assert from "node:assert/strict";
import { encodeBase64url, present } from "../../base/mod.ts";
import { spkiHashOf } from "../../lib/ca/mod.ts";
import { listen, TestCluster } from "../../lib/tls/testing/cluster.ts";
import type { ManagerRecord } from "../../model/mod.ts";
import { Header } from "../../protocol/mod.ts";
import { type Login, readLogin, writeLogin } from "./files.ts";
import { LoginSession } from "./session.ts";

/** Servers with managers' certificates, and a directory for a login. */
async function scene(stack: AsyncDisposableStack) {
  const cluster = await TestCluster.create();
  const { trust } = cluster;
  const { identity, certificate } = await cluster.card("operator");
  const directory = Deno.makeTempDirSync({ prefix: "agent-login-" });
  stack.defer(() => Deno.removeSync(directory, { recursive: true }));
  return {
    directory,
    /** Starts a server that adds itself to these managers, and says that the first of them leads. */
    async serve(managers: ManagerRecord[], options: { id?: string } = {}): Promise<ManagerRecord> {
      const card = await cluster.card("manager", options);
      const handle = () => {
        const leader = present(managers[0], "a leader");
        const headers = {
          [Header.leader]: leader.address,
          [Header.managerKeys]: managers.flatMap(({ keys }) => keys).join(","),
          connection: "close",
        };
        const reply = {
          certificate: encodeBase64url(certificate),
          roots: trust.roots.map(encodeBase64url),
          managers,
        };
        return Response.json(reply, { status: leader.id === card.id ? 200 : 421, headers });
      };
      const listener = await listen(cluster, card.identity, { handle });
      stack.defer(() => listener.close());
      const record = {
        id: card.id,
        address: `127.0.0.1:${listener.port}`,
        keys: [spkiHashOf(card.certificate)],
      };
      managers.push(record);
      return record;
    },
    logIn(
      leader: ManagerRecord,
      managers: readonly ManagerRecord[],
      more: Partial<Login> = {},
    ): LoginSession {
      writeLogin(directory, {
        identity,
        trust,
        csr: "first",
        leader: leader.address,
        managers,
        renewedAtMs: 0,
        ...more,
      });
      return new LoginSession(directory);
    },
  };
}

async function assertAnsweredBy(session: LoginSession, { keys }: ManagerRecord): Promise<void> {
  const { peer } = await session.send({ method: "GET", path: "/v1/nodes" });
  assert.deepEqual([peer.spkiHash], keys);
}

Deno.test("a login", async (t) => {
  await using stack = new AsyncDisposableStack();
  const { directory, serve, logIn } = await scene(stack);
  const managers: ManagerRecord[] = [];
  const [leader, follower, removed] = [
    await serve(managers),
    await serve(managers),
    await serve([]),
  ];

  await t.step("refuses certificates that a former manager has signed", async () => {
    for (const forged of [await serve([]), await serve([], { id: leader.id })]) {
      await assertAnsweredBy(logIn(forged, managers, { renewedAtMs: Date.now() }), leader);
    }
  });

  await t.step(
    "leaves a removed leader whose key it has on record",
    () => assertAnsweredBy(logIn(removed, [removed, ...managers]), leader),
  );

  await t.step(
    "finds a new manager that a known one names",
    () => assertAnsweredBy(logIn(follower, [follower]), leader),
  );

  await t.step("is not overwritten by a command that began with an earlier key", async () => {
    const earlier = logIn(leader, managers);
    logIn(leader, managers, { csr: "second" });
    await assertAnsweredBy(earlier, leader);
    assert.equal(readLogin(directory).csr, "second");
  });
});
