import assert from "node:assert/strict";
import { decodeBase64url, encodeBase64url } from "../../base/mod.ts";
import { HandClock } from "../../base/testing/clock.ts";
import { spkiHashOf, verifyPeer } from "../../lib/ca/mod.ts";
import { lastErrorOf } from "../../protocol/mod.ts";
import { RejectedError } from "./mod.ts";
import { commit, factsOf, newCsr, reportOf, TestPlane } from "./testing/plane.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

function refusedWith(code: string): (error: unknown) => boolean {
  return (error) => error instanceof RejectedError && error.code === code;
}

Deno.test("a founded cluster still exists after a restart", sanitized, async () => {
  await using cluster = await TestPlane.found();
  const { clusterId, nodeId, certificate, root } = cluster.founded;
  await cluster.restart();
  const { state } = await cluster.plane.leader().read();
  assert.equal(state.clusterId, clusterId);
  assert.deepEqual(cluster.plane.ca(), {
    v: 1,
    clusterId,
    level: 2,
    keyLinks: [],
    roots: [root],
    plainVxlanPort: cluster.plane.state.settings.plainVxlanPort,
    incarnation: { generation: 0, id: cluster.plane.state.incarnation },
  });
  const trust = { clusterId, roots: [decodeBase64url(root)] };
  const { role, id } = verifyPeer(decodeBase64url(certificate), trust, Date.now());
  assert.deepEqual({ role, id }, { role: "manager", id: nodeId });
});

Deno.test(
  "a repeated request for a token gets the same token, with the same text",
  sanitized,
  async () => {
    await using cluster = await TestPlane.found();
    const request = (requestId: string) => ({
      token: {
        id: cluster.plane.newId(),
        role: "worker" as const,
        lifetimeMs: 60_000,
        uses: 1,
      },
      principal: cluster.manager,
      requestId,
      from: null,
      bodyHash: "the same",
    });
    const first = await cluster.plane.leader().createToken(request("key-1"));
    await cluster.restart();
    const second = await cluster.plane.leader().createToken(request("key-1"));
    assert.notEqual(first.text, null);
    assert.equal(second.text, first.text);
    assert.equal(cluster.plane.state.tokens.size, 1);
    const other = await cluster.plane.leader().createToken(request("key-2"));
    assert.notEqual(other.text, first.text);
  },
);

Deno.test("the leader's own writes succeed after hours without writes", sanitized, async () => {
  const clock = new HandClock();
  await using cluster = await TestPlane.found({ clock });
  clock.pass(3 * 3_600_000);
  await cluster.network("shop");
  assert.equal(cluster.plane.state.networks.size, 1);
});

Deno.test(
  "a member gets a certificate for a new key, and the same again for the same",
  sanitized,
  async () => {
    await using cluster = await TestPlane.found();
    const member = await cluster.member("worker");
    const principal = { kind: "node", id: member.id, role: "worker" } as const;
    const csr = newCsr();
    const first = await cluster.plane.leader().certify(principal, { v: 1, csr });
    const again = await cluster.plane.leader().certify(principal, { v: 1, csr });
    assert.deepEqual(again, first);
    const trust = { clusterId: cluster.founded.clusterId, roots: first.roots.map(decodeBase64url) };
    const certificate = decodeBase64url(first.certificate);
    const { id, role } = verifyPeer(certificate, trust, Date.now());
    assert.deepEqual({ id, role }, { id: member.id, role: "worker" });
    const known = cluster.plane.state.nodes.get(member.id)?.certificates.map((one) => one.spkiHash);
    assert.deepEqual(known, [spkiHashOf(certificate), spkiHashOf(member.certificate)]);
  },
);

Deno.test(
  "a certificate is refused to a host that is no member, and for an invalid request",
  sanitized,
  async () => {
    await using cluster = await TestPlane.found();
    const stranger = { kind: "recovering", id: cluster.plane.newId() } as const;
    const csr = newCsr();
    await assert.rejects(
      cluster.plane.leader().certify(stranger, { v: 1, csr }),
      refusedWith("not-found"),
    );
    const { id } = await cluster.member("worker");
    const principal = { kind: "node", id, role: "worker" } as const;
    for (const bad of ["", "AAAA", `${csr}!`]) {
      const request = { v: 1, csr: bad } as const;
      await assert.rejects(
        cluster.plane.leader().certify(principal, request),
        refusedWith("csr-rejected"),
      );
    }
  },
);

Deno.test(
  "a recovering node gets a new key certified at most every ten seconds",
  sanitized,
  async () => {
    const clock = new HandClock();
    await using cluster = await TestPlane.found({ clock });
    const { id } = await cluster.member("worker");
    const recovering = { kind: "recovering", id } as const;
    const certify = (csr: string) => cluster.plane.leader().certify(recovering, { v: 1, csr });
    const [first, second] = [newCsr(), newCsr()];
    // A refused request does not count.
    await assert.rejects(certify("AAAA"), refusedWith("csr-rejected"));
    const other = await cluster.member("other");
    await assert.rejects(certify(encodeBase64url(other.key.csr)), refusedWith("node-exists"));
    const reply = await certify(first);
    await assert.rejects(certify(second), refusedWith("recovering-too-often"));
    // A repeated request gets its answer at once, and replaces no key that is on record.
    assert.deepEqual(await certify(first), reply);
    clock.pass(9_000);
    await assert.rejects(certify(second), refusedWith("recovering-too-often"));
    clock.pass(1_000);
    await certify(second);
  },
);

Deno.test(
  "a leader whose clock is in 1970 refuses a certificate and names the clock",
  sanitized,
  async () => {
    const clock = new HandClock();
    await using cluster = await TestPlane.found({ clock });
    clock.jump(-clock.nowMs());
    const request = { v: 1, csr: newCsr() } as const;
    const { nodeId: id } = cluster.founded;
    const principal = { kind: "node", id, role: "manager" } as const;
    await assert.rejects(
      cluster.plane.leader().certify(principal, request),
      refusedWith("clock-skewed"),
    );
  },
);

Deno.test(
  "endpoints that a node reports as gone are deleted, however many they are",
  sanitized,
  async () => {
    await using cluster = await TestPlane.found();
    const member = await cluster.member("worker");
    const other = await cluster.member("other");
    const { plane } = cluster;
    const network = await commit(plane, cluster.manager, {
      kind: "network.create",
      body: {
        id: plane.newId(),
        name: "large",
        subnet: "10.64.0.0/20",
        labels: {},
        allowedNodes: "any",
      },
    });
    const gone: string[] = [];
    for (let batch = 0; batch < 20; batch++) {
      const endpoints = Array.from({ length: 64 }, () => ({
        id: plane.newId(),
        networkId: network.id,
        nodeId: member.id,
      }));
      await commit(plane, cluster.manager, { kind: "endpoints.create", body: { endpoints } });
      gone.push(...endpoints.map(({ id }) => id));
    }
    const kept = await cluster.endpoint(network.id, member.id);
    const foreign = await cluster.endpoint(network.id, other.id);
    assert.equal(gone.length, 1280);
    const nobodys = plane.newId();
    await plane.leader().report(
      member.id,
      reportOf(member.facts, { gone: [...gone, foreign, nobodys] }),
    );
    assert.deepEqual([...plane.state.endpoints.keys()].sort(), [kept, foreign].sort());
  },
);

Deno.test(
  "facts that are refused are proposed once a minute, not with each report",
  sanitized,
  async () => {
    const clock = new HandClock();
    await using cluster = await TestPlane.found({ clock });
    const member = await cluster.member("worker");
    await cluster.member("taken");
    const { plane, lines } = cluster;
    const refusals = () => lines.filter(({ message }) => message.includes("refused")).length;
    const report = () => reportOf(factsOf("taken"), { lastError: "still told" });
    for (let times = 0; times < 5; times++) await plane.leader().report(member.id, report());
    assert.equal(refusals(), 1);
    const { hostFaults } = (await plane.leader().read()).liveness(member.id);
    assert.equal(lastErrorOf(hostFaults), "still told");
    clock.pass(60_000);
    await plane.leader().report(member.id, report());
    assert.equal(refusals(), 2);
    await plane.leader().report(member.id, reportOf(factsOf("renamed")));
    assert.equal(plane.state.nodes.get(member.id)?.facts.hostname, "renamed");
  },
);

Deno.test("an underlay address belongs to one member at a time", sanitized, async () => {
  await using cluster = await TestPlane.found();
  const old = await cluster.member("old");
  const { vtepAddress } = old.facts;
  const other = await cluster.member("other");
  const isRefused = (error: unknown) =>
    refusedWith("node-exists")(error) && /agent node rm old$/.test(String(error));
  await assert.rejects(cluster.member("new", "worker", { vtepAddress }), isRefused);
  await cluster.plane.leader().report(other.id, reportOf({ ...other.facts, vtepAddress }));
  assert.equal(cluster.plane.state.nodes.get(other.id)?.facts.vtepAddress, other.facts.vtepAddress);
  await commit(cluster.plane, cluster.manager, { kind: "node.remove", body: { id: old.id } });
  await cluster.member("new", "worker", { vtepAddress });
});

Deno.test("a removed node cannot report, and gets no stream", sanitized, async () => {
  await using cluster = await TestPlane.found();
  const { plane } = cluster;
  const member = await cluster.member("worker");
  const stream = await plane.leader().openStream(member.id, new AbortController().signal);
  await plane.leader().report(member.id, reportOf(member.facts));
  assert.equal((await plane.leader().read()).liveness(member.id).alive, true);
  await commit(plane, cluster.manager, { kind: "node.remove", body: { id: member.id } });
  assert.deepEqual(cluster.removed, [member.id]);
  for await (const _ of stream);
  assert.equal((await plane.leader().read()).liveness(member.id).lastSeenAtMs, null);
  await assert.rejects(
    plane.leader().report(member.id, reportOf(member.facts)),
    refusedWith("not-found"),
  );
  await assert.rejects(
    plane.leader().openStream(member.id, new AbortController().signal),
    refusedWith("not-found"),
  );
});
