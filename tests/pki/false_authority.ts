/**
 * A removed manager that cross-signs a root of its own with the old root's key. It claims to lead, and tells a
 * worker to renew under that root. Run it on that manager's host. It makes `/run/listening` when it is ready.
 *
 * Argument: a JSON file with what it has kept, and the id of the worker.
 *
 * @module
 */
import { createPublicKey } from "node:crypto";
import { createServer } from "node:https";
import { text } from "node:stream/consumers";
import { decodeBase64url, encodeBase64url } from "../../src/base/mod.ts";
import { certificateToPem, checkCsr, createRoot, crossSign, issue } from "../../src/lib/ca/mod.ts";

const { clusterId, authority, key, ownId, workerId } = JSON.parse(
  Deno.readTextFileSync(Deno.args[0] ?? ""),
);
const serial = () => crypto.getRandomValues(new Uint8Array(16));
const old = {
  certificate: decodeBase64url(authority.roots[0]),
  privateKey: decodeBase64url(authority.rootKey),
};
const own = await createRoot({ clusterId, serial: serial(), nowMs: Date.now() });
const roots = [encodeBase64url(own.certificate)];
const crossCertificate = encodeBase64url(await crossSign(old, own.certificate, serial()));

function sign(role: "manager" | "worker", id: string, publicKey: Uint8Array) {
  const signer = { root: own.certificate, rootKey: own.privateKey, clusterId };
  return issue({
    ...signer,
    role,
    id,
    publicKey,
    serial: serial(),
    nowMs: Date.now(),
    lifetimeMs: 3_600_000,
  });
}

async function answer(path: string, body: string): Promise<object> {
  if (path === "/v1/ca") {
    return { roots, replaced: [{ root: authority.roots[0], crossCertificate }] };
  }
  if (path !== "/v1/self/certificate") {
    return {
      stateTimeMs: Date.now(),
      seenBefore: 0,
      faults: [],
      credentials: { roots, renew: !hasSigned },
    };
  }
  hasSigned = true;
  const { publicKey } = checkCsr(decodeBase64url(JSON.parse(body).csr));
  return { certificate: encodeBase64url(await sign("worker", workerId, publicKey)), roots };
}

let hasSigned = false;
// It keeps its key, because hosts that were off have that one on record.
const cert = certificateToPem(
  await sign("manager", ownId, createPublicKey(key).export({ type: "spki", format: "der" })),
);
createServer({ key, cert }, async (request, response) => {
  const { url = "" } = request;
  if (url === "/v1/self/projection") response.flushHeaders();
  else response.end(JSON.stringify(await answer(url, await text(request).catch(() => ""))));
}).listen(7443, () => Deno.writeTextFileSync("/run/listening", ""));
