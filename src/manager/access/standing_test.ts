import assert from "node:assert/strict";
import { realClock } from "../../base/testing/clock.ts";
import { spkiHashOf } from "../../lib/ca/mod.ts";
import type { PeerInfo } from "../../lib/tls/mod.ts";
import { ManagerKeys } from "../../protocol/trust/mod.ts";
import { commit, TestPlane } from "../cluster/testing/plane.ts";
import { principalOf, standingOf, standingOfManager } from "./standing.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

function peerOf(
  cluster: TestPlane,
  member: { readonly id: string; readonly certificate: Uint8Array },
  role: "manager" | "worker" | "operator",
): PeerInfo {
  const spkiHash = spkiHashOf(new Uint8Array(member.certificate));
  return {
    address: "192.0.2.9",
    identity: {
      clusterId: cluster.founded.clusterId,
      role,
      id: member.id,
      serial: "01",
      fingerprint: "00",
      spkiHash,
      notBeforeMs: 0,
      notAfterMs: Infinity,
    },
    presentedSpkiHash: spkiHash,
  };
}

Deno.test("the role in the certificate must match the role in the state", sanitized, async () => {
  await using cluster = await TestPlane.found();
  const member = await cluster.member("host2");
  const { id } = member;
  const { state } = cluster.plane;
  const worker = peerOf(cluster, member, "worker");
  const manager = peerOf(cluster, member, "manager");
  assert.deepEqual(principalOf(state, worker), { kind: "node", id, role: "worker" });
  // This certificate is good only for requesting the one for the node's role.
  assert.deepEqual(principalOf(state, manager), { kind: "recovering", id });
  await commit(cluster.plane, cluster.manager, {
    kind: "node.update",
    body: { id, role: "manager" },
  });
  assert.deepEqual(principalOf(state, manager), { kind: "node", id, role: "manager" });
  assert.deepEqual(principalOf(state, worker), { kind: "recovering", id });
  assert.equal(standingOf(principalOf(state, worker), worker), "recovering");
  const stranger = { ...peerOf(cluster, member, "manager"), presentedSpkiHash: "other" };
  const unknown = { ...stranger, identity: { ...manager.identity, spkiHash: "other" } };
  assert.deepEqual(principalOf(state, unknown as PeerInfo), { kind: "anonymous" });
});

Deno.test(
  "a manager's certificate alone gives no rights: its key must be on record",
  sanitized,
  async () => {
    await using cluster = await TestPlane.found();
    const member = await cluster.member("host2");
    const manager = peerOf(cluster, member, "manager");
    const recordOf = (key: string | null) => {
      const managers = key === null ? [] : [{ id: member.id, address: "", keys: [key] }];
      const keys = new ManagerKeys(() => managers, realClock);
      return keys.has.bind(keys);
    };
    // It was removed, or a former manager has forged its id.
    for (const record of [recordOf(null), recordOf("a different key")]) {
      assert.equal(standingOfManager("refused", manager, record), "refused");
      assert.equal(standingOfManager("recovering", manager, record), "recovering");
      // An old state still has it as a manager.
      assert.equal(standingOfManager("member", manager, record), "refused");
    }
    // The state may not have its newest key yet.
    const record = recordOf(manager.presentedSpkiHash);
    assert.equal(standingOfManager("refused", manager, record), "member");
    assert.equal(
      standingOfManager("refused", peerOf(cluster, member, "worker"), record),
      "refused",
    );
    assert.equal(standingOfManager("refused", { ...manager, identity: null }, record), "refused");
  },
);

Deno.test(
  "a certificate with the role operator gives no rights unless the state has the operator",
  sanitized,
  async () => {
    await using cluster = await TestPlane.found();
    const member = await cluster.member("host2");
    for (const id of [member.id, cluster.founded.nodeId, "aaaaaaaaaaaaaaaaaaaaaaaaaa"]) {
      const operator = peerOf(cluster, { ...member, id }, "operator");
      assert.deepEqual(principalOf(cluster.plane.state, operator), { kind: "anonymous" });
      const standing = standingOf({ kind: "anonymous" }, operator);
      assert.equal(standingOfManager(standing, operator, () => true), "refused");
    }
  },
);
