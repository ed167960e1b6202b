/**
 * The cluster's certificate authority, and the single check that identifies a peer. Start with `verification/`.
 *
 * Guarantees:
 * - Only {@linkcode verifyPeer} accepts or rejects a certificate, in both directions and on every connection, including
 *   resumed ones, because the runtime's own verification is unreliable. It is synchronous, as `checkServerIdentity`
 *   requires, and takes 0.7 ms. Whatever a peer sends, it throws only {@linkcode PeerRejectedError}.
 * - A peer's identity is the single URI in its certificate, `agent://<cluster>/<role>/<id>`. Other names and addresses
 *   in the certificate are never treated as an identity.
 * - The authority takes only the public key from a signing request, and signs only P-256 keys with SHA-256.
 * - Time and random bytes are passed in; only keys are generated here. No error message contains a private key.
 *
 * ```ts
 * import { type Clock, newId, type Random } from "../../base/mod.ts";
 * import { checkCsr, createKeyAndCsr, createRoot, issue, verifyPeer } from "./mod.ts";
 *
 * declare const clock: Clock;
 * declare const random: Random;
 * const nowMs = clock.nowMs();
 * const clusterId = newId(random);
 * const root = await createRoot({ clusterId, serial: random.bytes(16), nowMs });
 * const joiner = createKeyAndCsr();
 * const certificate = await issue({
 *   root: root.certificate,
 *   rootKey: root.privateKey,
 *   publicKey: checkCsr(joiner.csr).publicKey,
 *   clusterId,
 *   role: "worker",
 *   id: newId(random),
 *   serial: random.bytes(16),
 *   nowMs,
 *   lifetimeMs: 90 * 24 * 3_600_000,
 * });
 * verifyPeer(certificate, { clusterId, roots: [root.certificate] }, nowMs).role; // "worker"
 * ```
 *
 * @module
 */
export { checkCsr, type CheckedCsr, createKeyAndCsr, type KeyAndCsr } from "./csr.ts";
export {
  type CsrRejectedCode,
  CsrRejectedError,
  type PeerRejectedCode,
  PeerRejectedError,
  type PeerRejectedOptions,
  type RootRejectedCode,
  RootRejectedError,
  type TokenRejectedCode,
  TokenRejectedError,
} from "./errors.ts";
export { externalRootCommand, readExternalRoot } from "./roots/external_root.ts";
export { formatMemberUri, managerServerName, type Member, parseMemberUri } from "./identity.ts";
export { issue, type IssueOptions, readIssued } from "./issue.ts";

export {
  certificateToPem,
  pemToCertificates,
  pemToPrivateKey,
  privateKeyToPem,
} from "./encoding/pem.ts";
export {
  isProofOf,
  keysOfFullProof,
  type NodeKeys,
  type NodeSigner,
  nodeSigner,
} from "./node_signer.ts";
export { BACKDATE_MS, renewalTime, type RenewalTimeOptions } from "./renewal.ts";
export {
  clusterIdOfRoot,
  createRoot,
  type CreateRootOptions,
  hasPrintableName,
  type Root,
} from "./roots/root.ts";
export {
  claimOfKey,
  isLaterKey,
  keysOfLink,
  linksAfter,
  MAX_KEY_LINKS,
  mayLackLinks,
  signNextKey,
  withLink,
} from "./key_succession.ts";
export {
  crossSign,
  describeRoot,
  digestOfRoots,
  type ShownRoots,
  successorsOf,
} from "./roots/succession.ts";
export {
  hashSecret,
  type JoinToken,
  makeToken,
  parseToken,
  rootMatchesPin,
  rootPinOf,
  type TokenKind,
} from "./token.ts";
export {
  type PeerIdentity,
  PeerVerifier,
  spkiHashOf,
  type Trust,
  verifyPeer,
} from "./verification/verify.ts";
