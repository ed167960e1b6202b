/**
 * The rules that keep the keys of encrypted networks apart: how the key of a security association (SA) is
 * derived, what its SPI contains, which epochs live side by side, which of them a host sends with, and when
 * an SA may be installed at all. Pure: random numbers, files, reports and the kernel's state come in as
 * arguments.
 *
 * Contract:
 * - **One derivation, one installation.** GCM's nonce is the SA's sequence number, which begins again with
 *   each SA. So a host must never install a key twice. A key is derived from its
 *   {@linkcode keyContext context}. The {@linkcode Journal} in `/run` has every context that this host has
 *   installed, and {@linkcode decideSa} decides what follows.
 * - **No key belongs to a whole network.** A key needs the network's secret of the epoch and the
 *   X25519 agreement of the two hosts' boot keys. Their private halves never leave `/run`.
 * - **No common switch.** Receivers install an epoch first and report it. Then each sender moves per peer
 *   ({@linkcode outboundEpoch}). An epoch retires when no member needs it ({@linkcode retiringEpochs}).
 * - Secrets are `SecretBytes`, going in and coming out.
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
  maskSecret,
  NETWORK_SECRET_BYTES,
  type Party,
  SA_KEY_BYTES,
} from "./key_schedule.ts";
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
