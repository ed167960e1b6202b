/**
 * The key management rules for encrypted networks: how the key of a security association (SA) is derived, what its SPI
 * encodes, which epochs (generations of keys) coexist, which one a host sends with, and when an SA may be installed.
 * The code is pure: random numbers, files, reports and kernel state are passed in. Start with `key_schedule.ts`.
 *
 * Guarantees:
 * - **Each key is installed once.** GCM's nonce is the SA's sequence number, which restarts with each SA, so a host
 *   must never reinstall a key. A key is derived from its {@linkcode keyContext context}. The {@linkcode Journal} in
 *   `/run` records every context that this host has installed, and {@linkcode decideSa} checks it.
 * - **No key is shared by a whole network.** Deriving a key requires both the network's secret for the epoch and the
 *   X25519 agreement of the two hosts' boot keys, whose private halves never leave `/run`.
 * - **Hosts need not switch at the same time.** Receivers install an epoch first and report it. Each sender then
 *   switches per peer ({@linkcode outboundEpoch}). An epoch is retired when no member needs it
 *   ({@linkcode retiringEpochs}).
 * - Secrets are passed in and returned as `SecretBytes`.
 *
 * ```ts
 * import { SecretBytes } from "../../base/mod.ts";
 * import { agreeKey, bootKeyPair, deriveSaKey, encodeSpi, keyContext, slotReqid } from "./mod.ts";
 *
 * function example(seed: SecretBytes, peerPublic: Uint8Array, networkSecret: SecretBytes) {
 *   const own = bootKeyPair(seed);
 *   const context = keyContext({
 *     clusterId: "aaaaaaaaaaaaaaaaaaaaaaaaaa",
 *     incarnation: "aaaaaaaaaaaaaaaaaaaaaaaaae",
 *     networkId: "aaaaaaaaaaaaaaaaaaaaaaaaai",
 *     epoch: 1,
 *     sender: { id: "aaaaaaaaaaaaaaaaaaaaaaaaam", bootPublicKey: own.publicKey },
 *     receiver: { id: "aaaaaaaaaaaaaaaaaaaaaaaaaq", bootPublicKey: peerPublic },
 *   });
 *   const key = deriveSaKey(networkSecret, agreeKey(own, peerPublic), context);
 *   return { key, spi: encodeSpi({ epoch: 1, slot: 5, sender: 12 }), reqid: slotReqid(5) };
 * }
 * ```
 *
 * @module
 */
export {
  type BootKeyDecision,
  type BootKeyFacts,
  type BootKeyReason,
  decideBootKey,
  mayInstall,
  type PublishedBootKey,
} from "./boot_key.ts";
export {
  agreeKey,
  type BootKeyPair,
  bootKeyPair,
  isWeakKey,
  KeyAgreementError,
  PUBLIC_KEY_BYTES,
} from "./boot_key_pair.ts";
export { cipherOfPair, type Stances, withStance } from "./ciphers.ts";
export { decideSa, type KernelSa, type SaDecision } from "./decide_sa.ts";
export {
  cutOffMembers,
  epochInTheWay,
  type EpochState,
  epochsWithPeer,
  LIVE_EPOCHS_MAX,
  MAX_REFUSED_SAS,
  MAX_WANTING_PEERS,
  nextEpoch,
  outboundEpoch,
  type RetirementRules,
  retiringEpochs,
} from "./epochs.ts";
export {
  decodeJournal,
  encodeJournalHeader,
  encodeJournalRecord,
  type Installation,
  Journal,
  type JournalReading,
  type LiveEpochs,
  type SaDirection,
} from "./journal.ts";
export {
  contextDigest,
  contextOf,
  deriveSaKey,
  encodeParty,
  type KeyContext,
  keyContext,
  type KeyInputs,
  keySalt,
  type KeySide,
  NETWORK_SECRET_BYTES,
  type Party,
  SA_KEY_BYTES,
} from "./key_schedule.ts";
export {
  advanceLoanSecret,
  beginLoanChain,
  deriveLoanSecret,
  type MaskKeys,
  maskSecret,
} from "./loan_mask.ts";
export {
  decodeSpi,
  encodeSpi,
  EPOCH_TAGS,
  epochTag,
  slotOfReqid,
  slotPort,
  slotReqid,
  SLOTS,
  type Spi,
  type SpiParts,
} from "./spi.ts";
export { wireGuardKeys } from "./wireguard_keys.ts";
