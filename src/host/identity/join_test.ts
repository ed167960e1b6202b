// needs: root
import assert from "node:assert/strict";
import { createServer } from "node:https";
import { createSocket } from "node:dgram";
import { decodeBase64url } from "../../base/mod.ts";
import { realClock } from "../../base/testing/clock.ts";
import {
  certificateToPem,
  checkCsr,
  createKeyAndCsr,
  makeToken,
  parseToken,
  rootPinOf,
} from "../../lib/ca/mod.ts";
import { systemRandom } from "../../lib/sys/mod.ts";
import { listen, TestCluster } from "../../lib/tls/testing/cluster.ts";
import { JoinError, type JoinErrorCode } from "../../protocol/trust/mod.ts";
import { StateFiles } from "../files/mod.ts";
import {
  isTokenOfCluster,
  mayStartWith,
  parseTokenText,
  resolveManager,
  untilAnswered,
} from "../mod.ts";
import { Candidate } from "../testing/candidate.ts";
import { JoinableManager } from "../testing/cluster.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

Deno.test(
  "a host that has joined has all files that it needs, and has reported each step",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    using host = new Candidate();
    const { text } = await manager.cluster.token();
    const record = await host.join(manager.address, text);
    assert.deepEqual(host.store.readRecord(), record);
    assert.equal(record.role, "worker");
    assert.deepEqual(record.managers, [{
      keys: [checkCsr(manager.cluster.key.csr).spkiHash],
      id: manager.cluster.founded.nodeId,
      address: manager.address,
    }]);
    const { trust } = host.store.readTls();
    assert.equal(trust.clusterId, manager.cluster.founded.clusterId);
    assert.equal(host.steps.length, 3);
    assert(!host.steps.join().includes(text));
  },
);

Deno.test(
  "a join whose answer was lost is repeated, and takes one use of the token",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    using host = new Candidate();
    const { text, id } = await manager.cluster.token();
    let asked = 0;
    manager.intercept = async (request, _principal, next) => {
      const answer = await next();
      if (!request.url.endsWith("/v1/join") || asked++ > 0) return answer;
      return new Response(
        new ReadableStream<Uint8Array>({ pull: (control) => control.error(new Error()) }),
        { status: answer.status },
      );
    };
    const { nodeId } = await host.join(manager.address, text);
    assert.equal(asked, 2);
    assert.deepEqual(
      [...manager.plane.state.nodes.keys()].sort(),
      [
        manager.cluster.founded.nodeId,
        nodeId,
      ].sort(),
    );
    assert.equal(manager.plane.state.tokens.get(id)?.usesLeft, 0);
  },
);

Deno.test("a join ends with an error if all answers are lost", sanitized, async () => {
  await using manager = await JoinableManager.start();
  using host = new Candidate();
  const { text } = await manager.cluster.token();
  let asked = 0;
  manager.intercept = async (request, _principal, next) => {
    if (!request.url.endsWith("/v1/join")) return await next();
    asked++;
    return new Response(
      new ReadableStream<Uint8Array>({ pull: (control) => control.error(new Error()) }),
    );
  };
  await host.fails(host.join(manager.address, text), "no-answer", /before the response/);
  assert.equal(asked, 2);
});

Deno.test(
  "a host that waits gets the answer that an earlier leader has lost",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    using host = new Candidate();
    const { text } = await manager.cluster.token();
    let asked = 0;
    manager.intercept = async (request, _principal, next) => {
      const answer = await next();
      if (!request.url.endsWith("/v1/join") || asked++ > 0) return answer;
      // The new leader cannot be reached yet.
      return new Response("{}", { status: 421, headers: { "agent-leader": "127.0.0.1:1" } });
    };
    const key = createKeyAndCsr();
    const said: string[] = [];
    await untilAnswered(
      { waitMs: 60_000, clock: realClock, onStep: (step) => said.push(step) },
      () => host.join(manager.address, text, realClock, { key }),
    );
    assert.match(said.join("\n"), /^Waiting up to 60 seconds: .*connection refused[^\n]*$/);
    assert.equal(manager.plane.state.nodes.size, 2);
  },
);

Deno.test("waiting also covers a temporary error of this host, and no other", async () => {
  const missing = new Error("10.0.0.3 is not an address of this host");
  const said: string[] = [];
  const failOnce = (error: Error, waitMs: number) => {
    const errors = [error];
    const isTemporary = (one: unknown) => one === missing;
    return untilAnswered(
      { waitMs, isTemporary, clock: realClock, onStep: (step) => said.push(step) },
      () => errors.length > 0 ? Promise.reject(errors.pop()) : Promise.resolve("joined"),
    );
  };
  assert.equal(await failOnce(missing, 60_000), "joined");
  await assert.rejects(failOnce(missing, 0), /not an address/);
  await assert.rejects(failOnce(new Error("malformed"), 60_000), /malformed/);
  assert.deepEqual(said, [`Waiting up to 60 seconds: ${missing.message}`]);
});

Deno.test("a joining host warns about its addresses in the cluster's subnets", async () => {
  await using manager = await JoinableManager.start();
  using host = new Candidate();
  const { text } = await manager.cluster.token();
  for (const name of ["shop", "bank"]) await manager.cluster.network(name);
  const said: string[] = [];
  await host.join(manager.address, text, realClock, {
    onStep: (step) => said.push(step),
    findUses: (prefixes) => {
      assert.deepEqual(prefixes, [{ prefix: "10.64.0.0/23", role: "subnet" }]);
      return Promise.resolve([{ index: 0, kind: "name-server", prefix: "10.64.0.2/32" }]);
    },
  });
  assert.match(
    said.join("\n"),
    /^Warning: 10\.64\.0\.0\/23 .*this host has the name server 10\.64\.0\.2/m,
  );
});

Deno.test("waiting ends with the time, and at once with a refusal", async () => {
  const attempts = async (code: JoinErrorCode, waitMs: number) => {
    let count = 0;
    const attempt = () => Promise.reject(new JoinError(code, `attempt ${++count}`));
    await assert.rejects(untilAnswered({ waitMs, clock: realClock, onStep: () => {} }, attempt), {
      code,
    });
    return count;
  };
  assert.equal(await attempts("no-answer", 0), 1);
  assert.equal(await attempts("refused", 60_000), 1);
  assert.ok(await attempts("no-answer", 20) >= 1);
});

Deno.test("a busy manager has not refused the host", sanitized, async () => {
  await using manager = await JoinableManager.start();
  using host = new Candidate();
  const { text } = await manager.cluster.token();
  manager.intercept = (request, _principal, next) =>
    request.url.endsWith("/v1/join")
      ? Promise.resolve(Response.json({ detail: "Too much" }, { status: 429 }))
      : next();
  await host.fails(host.join(manager.address, text), "no-answer", /now: Too much/);
});

Deno.test("labels are not sent to a manager that names no level", sanitized, async () => {
  await using manager = await JoinableManager.start();
  using host = new Candidate();
  const { text } = await manager.cluster.token();
  const bodies: object[] = [];
  manager.intercept = async (request, _principal, next) => {
    if (request.url.endsWith("/v1/ca")) {
      return Response.json({ ...await (await next()).json(), level: undefined });
    }
    bodies.push(await request.clone().json());
    return await next();
  };
  const labelled = host.join(manager.address, text, realClock, { labels: { rack: "a" } });
  await host.fails(labelled, "refused", /requires format level 3, but the cluster is at level 2/);
  await host.join(manager.address, text, realClock, { labels: {} });
  assert.deepEqual(bodies.map((body) => "labels" in body), [false]);
});

Deno.test(
  "a name stands for its first address with a manager, and only names are looked up",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    const [, port] = manager.address.split(":");
    const resolve = (text: string, ...found: string[]) =>
      resolveManager(text, realClock, { lookUp: () => Promise.resolve(found) });
    assert.equal(await resolve(`m.example.com:${port}`, "127.0.0.2", "127.0.0.1"), manager.address);
    await assert.rejects(resolve(`m:${port}`, "127.0.0.2"), { code: "no-answer", message: /^m: / });
    await assert.rejects(resolve("m"), { code: "no-answer", message: /Cannot resolve m/ });
    const { text: token } = await manager.cluster.token();
    for (
      const text of ["192.0.2.1", "192.0.2", "fd00::1", "abcd::1", "https://m", "m:99999", token]
    ) {
      assert.equal(await resolve(text), text);
    }
  },
);

Deno.test("a name that also lists another cluster leads to the token's", sanitized, async () => {
  await using manager = await JoinableManager.start();
  await using other = await JoinableManager.start();
  const [, port] = manager.address.split(":");
  const resolve = async ({ cluster }, ...found) =>
    resolveManager(`m:${port}`, realClock, {
      lookUp: () => Promise.resolve(found),
      pin: parseTokenText((await cluster.token()).text).pin,
    });
  assert.equal(await resolve(manager, "127.0.0.2", "127.0.0.1"), manager.address);
  // The token's own manager may be down, so the join waits.
  await assert.rejects(resolve(other, "127.0.0.2", "127.0.0.1"), {
    code: "no-answer",
    message: /is a manager of a different cluster/,
  });
  assert.equal(await resolve(other, "127.0.0.1"), manager.address, "the join refuses it at once");
});

Deno.test(
  "a member knows a token of its cluster, also of a root that it does not trust",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    await using other = await JoinableManager.start();
    using host = new Candidate();
    const [{ text: own }, { text: foreign }] = [
      await manager.cluster.token(),
      await other.cluster.token(),
    ];
    const { clusterId } = await host.join(manager.address, own);
    const member = { clusterId, files: new StateFiles(host.directory), clock: realClock };
    const knows = (token: string, address: string) =>
      isTokenOfCluster(token, member, () => Promise.resolve(address));
    assert.equal(await knows(own, "127.0.0.1:1"), true);
    assert.equal(await knows(foreign, other.address), false);
    assert.equal(await knows(foreign, manager.address), false);
    host.store.writeRoots([]);
    assert.equal(await knows(own, manager.address), true);

    // A member whose root was replaced still starts when no manager answers.
    const warnings = [];
    const starts = (token, address) =>
      mayStartWith(knows(token, address), (text) => warnings.push(text));
    const closed = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    closed.close();
    assert.equal(await starts(own, `127.0.0.1:${closed.addr.port}`), true);
    assert.match(warnings.join(), /token cannot be checked/);
    assert.equal(await starts(foreign, other.address), false);
    await assert.rejects(starts("garbage", manager.address), { code: "bad-token" });
  },
);

Deno.test("a refused join gives the cluster's reason", sanitized, async () => {
  await using manager = await JoinableManager.start();
  using host = new Candidate();
  const { text } = await manager.cluster.token();
  const { rootSpkiPin } = parseToken(text);
  const guess = makeToken({ rootSpkiPin, secret: systemRandom.bytes(16) });
  await host.fails(host.join(manager.address, guess), "refused", /token/);
  await manager.cluster.member("one");
  await host.fails(host.join(manager.address, text), "refused", /already called "one"/);
});

Deno.test("a malformed token never leaves the host", sanitized, async () => {
  using host = new Candidate();
  for (const token of ["", "SWMTKN-1-abc", "AGTKN-1-abc", "AGTKN-2-a-b"]) {
    await host.fails(host.join("127.0.0.1:1", token), "bad-token", /token/);
  }
  assert.deepEqual(host.steps, []);
});

Deno.test(
  "the error says whether nothing listens at the address, or a different program",
  sanitized,
  async () => {
    using host = new Candidate();
    const cluster = await TestCluster.create();
    const token = makeToken({
      rootSpkiPin: rootPinOf(cluster.root.certificate),
      secret: systemRandom.bytes(16),
    });
    await host.fails(host.join("127.0.0.1:1", token), "no-answer", /connection refused/);
    const plain = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, () => {
      return new Response("hello");
    });
    const { port } = plain.addr;
    await host.fails(host.join(`127.0.0.1:${port}`, token), "no-answer", /speak|not a manager/);
    await plain.shutdown();
    const listener = await listen(cluster, (await cluster.card("manager")).identity);
    await host.fails(host.join(listener.address, token), "no-answer", /not a manager of an agent/);
    await listener.close();
  },
);

/** A server with a cluster's root and a certificate of this role. It counts the secrets that it gets. */
async function impostor(cluster: TestCluster, role: "manager" | "worker") {
  const { identity } = await cluster.card(role);
  let secrets = 0;
  const server = createServer(
    { key: identity.privateKeyPem, cert: identity.certificatePem, minVersion: "TLSv1.3" },
    (request, response) => {
      if (request.url === "/v1/join") secrets++;
      const roots = [
        btoa(String.fromCharCode(...cluster.root.certificate))
          .replaceAll("+", "-").replaceAll("/", "_").replace(/=+$/, ""),
      ];
      response.setHeader("content-type", "application/json");
      response.end(JSON.stringify({ v: 1, clusterId: cluster.clusterId, roots }));
    },
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", () => resolve()));
  const address = server.address();
  if (address === null || typeof address === "string") {
    throw new Error("the server does not listen");
  }
  return {
    address: `127.0.0.1:${address.port}`,
    secrets: () => secrets,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise<void>((resolve) => server.close(() => resolve()));
    },
  };
}

Deno.test(
  "no secret is sent to a server with a different root, or with a worker's certificate",
  sanitized,
  async () => {
    using host = new Candidate();
    const cluster = await TestCluster.create();
    const secret = systemRandom.bytes(16);
    const token = makeToken({ rootSpkiPin: rootPinOf(cluster.root.certificate), secret });
    await using other = await impostor(await cluster.impostor(), "manager");
    await host.fails(host.join(other.address, token), "wrong-pin", /Nothing secret was sent/);
    await using worker = await impostor(cluster, "worker");
    const posing = host.join(worker.address, token);
    await host.fails(posing, "not-a-manager", /worker.*Nothing secret was sent/);
    assert.deepEqual([other.secrets(), worker.secrets()], [0, 0]);
  },
);

Deno.test("an error names a clock that is a day off", sanitized, async () => {
  await using manager = await JoinableManager.start();
  using host = new Candidate();
  const { text } = await manager.cluster.token();
  for (const days of [-1, 100]) {
    const clock = { ...realClock, nowMs: () => Date.now() + days * 86_400_000 };
    await host.fails(host.join(manager.address, text, clock), "clock", /clock/);
  }
});

Deno.test("an error names a UDP port in use, before the token is sent", sanitized, async () => {
  await using manager = await JoinableManager.start();
  using host = new Candidate();
  const { text } = await manager.cluster.token();
  const socket = createSocket("udp4");
  await new Promise<void>((resolve) =>
    socket.bind(manager.plane.state.settings.plainVxlanPort, host.address, resolve)
  );
  const { port } = socket.address();
  await host.fails(host.join(manager.address, text), "port-busy", new RegExp(`${port}`));
  await new Promise<void>((resolve) => void socket.close(() => resolve()));
  assert.equal(manager.plane.state.nodes.size, 1);
});

Deno.test("a certificate for a different key is refused", sanitized, async () => {
  await using manager = await JoinableManager.start();
  using host = new Candidate();
  const { certificate, root } = manager.cluster.founded;
  const stranger = createKeyAndCsr();
  const roots = [decodeBase64url(root)];
  assert.throws(
    () => host.store.writeTls(stranger.privateKey, decodeBase64url(certificate), roots),
    /a different key/,
  );
  assert.deepEqual([...Deno.readDirSync(host.directory)], []);
  assert.match(certificateToPem(decodeBase64url(certificate)), /BEGIN CERTIFICATE/);
});
