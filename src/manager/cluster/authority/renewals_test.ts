import assert from "node:assert/strict";
import { decodeBase64url, encodeBase64url } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import {
  checkCsr,
  claimOfKey,
  createKeyAndCsr,
  MAX_KEY_LINKS,
  signNextKey,
  verifyPeer,
} from "../../../lib/ca/mod.ts";
import { commit, newCsr, reportOf, type TestMember, TestPlane } from "../testing/plane.ts";
import { BATCH_MS, BATCH_SIZE } from "./renewals.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

function serialsOf({ plane }: TestPlane, { id }: TestMember): string[] {
  return plane.state.nodes.get(id)?.certificates.map(({ serial }) => serial) ?? [];
}

/** Reports a certificate, by default the newest. Returns whether the member is told to renew. */
async function isTold(
  cluster: TestPlane,
  member: TestMember,
  serial = serialsOf(cluster, member)[0] ?? "",
) {
  const report = reportOf(member.facts, { credentials: { serial, rootsDigest: "" } });
  return (await cluster.plane.leader().report(member.id, report)).credentials?.renew;
}

function certify({ plane }: TestPlane, { id }: TestMember, csr: string) {
  return plane.leader().certify({ kind: "node", id, role: "worker" }, { v: 1, csr });
}

Deno.test(
  "workers renew in batches, and those that never do hold up no other",
  sanitized,
  async () => {
    const clock = new HandClock();
    await using cluster = await TestPlane.found({ clock });
    const members: TestMember[] = [];
    while (members.length < BATCH_SIZE + 2) {
      members.push(
        await cluster.member(`host${members.length}`),
      );
    }
    const told = async () =>
      (await Promise.all(members.map((one) => isTold(cluster, one)))).filter(Boolean).length;
    assert.equal(await told(), 0);
    await commit(cluster.plane, cluster.manager, { kind: "ca.renew", body: {} });
    assert.equal(await told(), BATCH_SIZE);
    clock.pass(BATCH_MS);
    assert.equal(await told(), members.length);
  },
);

Deno.test("the old key stays on record until the node reports the new one", sanitized, async () => {
  const clock = new HandClock();
  await using cluster = await TestPlane.found({ clock });
  const [member, other] = [await cluster.member("one"), await cluster.member("other")];
  await commit(cluster.plane, cluster.manager, { kind: "ca.renew", body: { id: member.id } });
  assert.equal(await isTold(cluster, other), false);
  await certify(cluster, member, newCsr());
  const [fresh, old] = serialsOf(cluster, member);
  assert.equal(await isTold(cluster, member, old), true, "the answer was lost");
  clock.pass(2_000);
  await isTold(cluster, member, fresh);
  assert.deepEqual(serialsOf(cluster, member), [fresh, old]);
  clock.pass(2_000);
  const rekeyed = [];
  cluster.store.watch((all) =>
    rekeyed.push(...all.flatMap((one) => one.changed.rekeyedNodes ?? []))
  );
  assert.equal(await isTold(cluster, member, fresh), false);
  assert.deepEqual(rekeyed, [member.id]);
  assert.deepEqual(serialsOf(cluster, member), [fresh]);
});

Deno.test(
  "a key whose answer was lost before a rotation gets a certificate of the new root",
  sanitized,
  async () => {
    await using cluster = await TestPlane.found();
    const member = await cluster.member("one");
    const [inUse] = serialsOf(cluster, member);
    const csr = newCsr();
    await certify(cluster, member, csr);
    await cluster.plane.leader().rotateRoot(cluster.origin(), null);
    const { certificate, roots } = await certify(cluster, member, csr);
    const trust = {
      clusterId: cluster.founded.clusterId,
      roots: roots.slice(0, 1).map(decodeBase64url),
    };
    const { serial } = verifyPeer(decodeBase64url(certificate), trust, Date.now());
    assert.deepEqual(serialsOf(cluster, member), [serial, inUse]);
  },
);

Deno.test(
  "a node is reclaimed only by a key that descends from its key on record",
  sanitized,
  async () => {
    await using cluster = await TestPlane.found();
    const [member, other] = [await cluster.member("one"), await cluster.member("other")];
    const [second, third] = [createKeyAndCsr(), createKeyAndCsr()];
    const claim = (by: typeof second) =>
      signNextKey(by.privateKey, claimOfKey(checkCsr(third.csr).spkiHash));
    const reclaim = (...keyLinks: string[]) =>
      cluster.plane.leader().reclaim({
        v: 1,
        nodeId: member.id,
        csr: encodeBase64url(third.csr),
        keyLinks,
      });
    const chain = [
      signNextKey(member.key.privateKey, checkCsr(second.csr).spkiHash),
      claim(second),
    ];
    for (const links of [[], chain.slice(0, 1), chain.slice(1), [claim(other.key)]]) {
      await assert.rejects(reclaim(...links), { code: "not-found" });
    }
    const full = Array(MAX_KEY_LINKS).fill(claim(second));
    await assert.rejects(reclaim(...full), { code: "csr-rejected" });
    await reclaim(...chain);
    assert.equal(cluster.plane.state.nodeBySpki(checkCsr(third.csr).spkiHash)?.id, member.id);
    await commit(cluster.plane, cluster.manager, { kind: "node.remove", body: { id: member.id } });
    for (const links of [chain, full]) {
      await assert.rejects(reclaim(...links), { code: "not-found" });
    }
  },
);

Deno.test(
  "a former leader changes no record by the CSR and the link of a renewal",
  sanitized,
  async () => {
    await using cluster = await TestPlane.found();
    const member = await cluster.member("one");
    const csr = newCsr();
    await certify(cluster, member, csr);
    await cluster.plane.leader().rotateRoot(cluster.origin(), null);
    const link = signNextKey(member.key.privateKey, checkCsr(decodeBase64url(csr)).spkiHash);
    for (const keyLinks of [[], [link]]) {
      await assert.rejects(
        cluster.plane.leader().reclaim({ v: 1, nodeId: member.id, csr, keyLinks }),
        { code: "not-found" },
      );
    }
  },
);
