import { type Clock, decodeBase64url, encodeUtf8 } from "../../base/mod.ts";
import { checkCsr, claimOfKey, signNextKey, withLink } from "../../lib/ca/mod.ts";
import { Dialer, type DialerOptions, type DialResponse } from "../../lib/tls/mod.ts";
import type { ReclaimRequest } from "../../model/mod.ts";
import type { IdentityStore } from "./identity.ts";

/** A leader that may have an earlier key of this node on record, and how to recognize it. */
export interface RestoredLeader extends Pick<DialerOptions, "trust" | "screen" | "onLaterRoots"> {
  readonly address: string;
}

/**
 * Asks for a certificate without showing one. A backup has the keys that the members had when it was made, and
 * each renewal since has replaced them. The node proves that its new key descends from the one in the backup.
 *
 * @param csr PKCS #10 DER of the new key, base64url
 * @throws {TlsDialError} when there is no answer
 */
export async function reclaim(
  { address, ...recognition }: RestoredLeader,
  csr: string,
  { store, clock }: { readonly store: IdentityStore; readonly clock: Clock },
): Promise<DialResponse> {
  const last = signNextKey(
    store.readTls().identity.privateKeyPem,
    claimOfKey(checkCsr(decodeBase64url(csr)).spkiHash),
  );
  const keyLinks = withLink(store.readKeyLinks(), last);
  const request: ReclaimRequest = { v: 1, nodeId: store.readRecord().nodeId, csr, keyLinks };
  const dialer = new Dialer({ ...recognition, identity: null, clock });
  try {
    return await dialer.request({
      address,
      method: "POST",
      path: "/v1/reclaim",
      headers: { "content-type": "application/json" },
      body: encodeUtf8(JSON.stringify(request)),
    });
  } finally {
    dialer.closeAll();
  }
}
