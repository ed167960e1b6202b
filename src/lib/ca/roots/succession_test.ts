import assert from "node:assert/strict";
import { readCertificate } from "../encoding/certificate.ts";
import { certificateToPem, crossSign, issue, type Root, successorsOf } from "../mod.ts";
import { rejects } from "../testing/fixture.ts";
import { CLUSTER, makeRoot, MEMBER, NOW_MS, someBytes, someId } from "../testing/forge.ts";
import { openssl, opensslOk, withFiles } from "../testing/openssl.ts";

const [first, second, third, forged] = await Promise.all([
  makeRoot(1),
  makeRoot(2),
  makeRoot(3),
  makeRoot(4),
]);

async function link(old: Root, next: Root) {
  return {
    root: old.certificate,
    crossCertificate: await crossSign(old, next.certificate, someBytes(16, 9)),
  };
}

/** A manager's certificate for the key of `forged`. */
function leafOf({ certificate, privateKey }: Root) {
  return issue({
    root: certificate,
    rootKey: privateKey,
    publicKey: readCertificate(forged.certificate).spki,
    clusterId: CLUSTER,
    role: "manager",
    id: MEMBER,
    serial: someBytes(16, 5),
    nowMs: NOW_MS,
    lifetimeMs: 60_000,
  });
}

const trusting = ({ certificate }: Root) => ({ clusterId: CLUSTER, roots: [certificate] });
const chain = [await link(first, second), await link(second, third)];

Deno.test("cross-certificates lead from each earlier root to the present one", () => {
  const shown = { roots: [third.certificate], replaced: chain };
  for (const old of [first, second]) {
    assert.deepEqual(successorsOf(trusting(old), shown), shown.roots);
  }
});

Deno.test("no other root counts as a successor", async () => {
  const foreign = await makeRoot(5, someId(9));
  const namesake = await makeRoot(2);
  const cases = {
    "an earlier root": [first, chain],
    "a root beside the chain": [forged, chain],
    "signed by a replaced root": [forged, [...chain, await link(first, forged)]],
    "signed by a different key under the right name": [forged, [await link(namesake, forged)]],
    "a gap in the chain": [forged, [await link(third, forged)]],
    "a member's key": [forged, [{
      root: second.certificate,
      crossCertificate: await leafOf(second),
    }]],
    "a different cluster": [foreign, [await link(second, foreign)]],
    "no certificate": [third, [{ root: second.certificate, crossCertificate: new Uint8Array(9) }]],
  } as const;
  for (const [what, [{ certificate }, replaced]] of Object.entries(cases)) {
    assert.deepEqual(successorsOf(trusting(second), { roots: [certificate], replaced }), [], what);
  }
});

Deno.test("a certificate of a replaced root is refused", async () => {
  const trust = { ...trusting(second), replacedRoots: [first.certificate] };
  rejects(await leafOf(first), "replaced-root", { trust });
  rejects(await leafOf(await makeRoot(1)), "unknown-issuer", { trust });
});

Deno.test("openssl verifies a new certificate with the old root and the cross-certificate", async () => {
  const files = {
    "old.pem": certificateToPem(first.certificate),
    "cross.pem": certificateToPem((await link(first, second)).crossCertificate),
    "leaf.pem": certificateToPem(await leafOf(second)),
  };
  await withFiles(files, async (directory) => {
    const verify = ["verify", "-x509_strict", "-attime", `${NOW_MS / 1000}`, "-CAfile", "old.pem"];
    await opensslOk(directory, ...verify, "-untrusted", "cross.pem", "leaf.pem");
    assert.notEqual((await openssl(directory, ...verify, "leaf.pem")).code, 0);
  });
});
