import { decodeBase64url } from "../../base/mod.ts";
import { spkiHashOf } from "../../lib/ca/mod.ts";
import type { NodeFacts } from "../../model/mod.ts";
import type { IdentityStore, NodeRecord } from "./identity.ts";

/** Membership of the only manager of a cluster. */
export interface OnlyManager
  extends Pick<NodeRecord, "clusterId" | "nodeId" | "incarnation" | "addressPool"> {
  /** Certificate for its private key, base64url. */
  readonly certificate: string;
  /** Each base64url. */
  readonly roots: readonly string[];
}

/** Writes this host's membership as the only manager of its cluster. */
export function writeOnlyManager(
  store: IdentityStore,
  privateKeyPem: string,
  { controlAddress, vtepAddress }: NodeFacts,
  { certificate, roots, ...membership }: OnlyManager,
): Pick<NodeRecord, "clusterId" | "nodeId" | "controlAddress"> {
  const { clusterId, nodeId } = membership;
  store.writeTls(privateKeyPem, decodeBase64url(certificate), roots.map(decodeBase64url));
  store.writeRecord({
    v: 1,
    ...membership,
    role: "manager",
    controlAddress,
    vtepAddress,
    managers: [{
      id: nodeId,
      address: controlAddress,
      keys: [spkiHashOf(decodeBase64url(certificate))],
    }],
  });
  return { clusterId, nodeId, controlAddress };
}
