import assert from "node:assert/strict";
import { PeerRejectedError, PeerVerifier, RootRejectedError, verifyPeer } from "../mod.ts";
import { attacker, signedByRoot, trust } from "../testing/fixture.ts";
import { CLUSTER, HOUR_MS, makeRoot, NOW_MS, someId } from "../testing/forge.ts";

function codeOf(work: () => unknown): string {
  try {
    work();
  } catch (error) {
    assert(error instanceof PeerRejectedError, String(error));
    return error.code;
  }
  return "accepted";
}

Deno.test("a verifier gives the same result as verifyPeer, also from its cache", () => {
  const verifier = new PeerVerifier(trust);
  const leaf = signedByRoot({});
  const expected = verifyPeer(leaf, trust, NOW_MS);
  const first = verifier.verify(leaf, NOW_MS);
  assert.deepEqual(first, expected);
  // A copy: the cache finds a certificate by its content.
  assert.equal(verifier.verify(Uint8Array.from(leaf), NOW_MS), first);
});

Deno.test("a cached certificate still expires", () => {
  const verifier = new PeerVerifier(trust);
  const leaf = signedByRoot({});
  verifier.verify(leaf, NOW_MS);
  assert.equal(codeOf(() => verifier.verify(leaf, NOW_MS + HOUR_MS + 1)), "expired");
  assert.equal(codeOf(() => verifier.verify(leaf, NOW_MS - HOUR_MS - 1)), "not-yet-valid");
  assert.equal(codeOf(() => verifier.verify(leaf, NOW_MS)), "accepted");
});

Deno.test("a verifier clears its cache when its roots are replaced", async () => {
  const verifier = new PeerVerifier(trust);
  const leaf = signedByRoot({});
  verifier.verify(leaf, NOW_MS);
  const other = await makeRoot(8);
  verifier.setTrust({ clusterId: CLUSTER, roots: [other.certificate] });
  assert.equal(codeOf(() => verifier.verify(leaf, NOW_MS)), "unknown-issuer");
  const foreign = { clusterId: someId(9), roots: trust.roots };
  assert.throws(() => verifier.setTrust(foreign), RootRejectedError);
  assert.throws(() => verifier.setTrust({ clusterId: CLUSTER, roots: [] }), RootRejectedError);
  assert.equal(codeOf(() => verifier.verify(leaf, NOW_MS)), "unknown-issuer");
  verifier.setTrust(trust);
  assert.equal(codeOf(() => verifier.verify(leaf, NOW_MS)), "accepted");
});

Deno.test("a verifier caches the most recent peers, but no refused ones", () => {
  const leaves = ["41", "42", "43"].map((serial) => signedByRoot({ serial }));
  const [first, second, third] = leaves;
  assert(first !== undefined && second !== undefined && third !== undefined);
  const verifier = new PeerVerifier(trust, { capacity: 2 });
  // Each certificate's identity is created once, so the same object proves a cached one.
  const firstSeen = verifier.verify(first, NOW_MS);
  const secondSeen = verifier.verify(second, NOW_MS);
  verifier.verify(first, NOW_MS);
  for (let serial = 0x50; serial < 0x60; serial++) {
    const forged = signedByRoot({ signer: attacker.privateKey, serial: serial.toString(16) });
    assert.equal(codeOf(() => verifier.verify(forged, NOW_MS)), "bad-signature");
  }
  verifier.verify(third, NOW_MS);
  assert.equal(verifier.verify(first, NOW_MS), firstSeen);
  assert.notEqual(verifier.verify(second, NOW_MS), secondSeen);
  assert.throws(() => new PeerVerifier(trust, { capacity: 0 }), RangeError);
});
