import { decodeBase64url, equalBytes, type Id, type SecretBytes } from "../../base/mod.ts";
import { agreeKey, type BootKeyPair, deriveSaKey, type Journal } from "../../lib/esp/mod.ts";
import type { KeyRing } from "./key_ring.ts";
import type { KeyState } from "./plan_peer.ts";
import type { DesiredSa } from "./slots/desired_sa.ts";
import type { DesiredSlot, DesiredSlots } from "./slots/desired_slots.ts";
import type { Self } from "./slots/slot_peer.ts";

/** Derives the keys of SAs when they are needed, and keeps none. */
export class SaKeys {
  readonly #ring: KeyRing;
  /** Agreed secrets by the peer's boot key (base64url). Each serves all networks and epochs of the peer. */
  readonly #agreed = new Map<string, SecretBytes>();
  #pair: BootKeyPair | null = null;
  #journal: Journal | null = null;
  readonly #refused = new Set<string>();
  /** By network, the number of retired epochs that the journal was told of. */
  readonly #compacted = new Map<Id, number>();

  constructor(ring: KeyRing) {
    this.#ring = ring;
  }

  /** Takes the key pair and the journal of the key ring; true when either has changed. */
  refresh(): boolean {
    const { pair, journal } = this.#ring;
    if (pair === this.#pair && journal === this.#journal) return false;
    if (pair !== this.#pair) {
      this.#agreed.clear();
      this.#compacted.clear();
    }
    if (journal !== this.#journal) this.#refused.clear();
    this.#pair = pair;
    this.#journal = journal;
    return true;
  }

  /** What decides now whether an SA may be installed. */
  state(self: Self): KeyState {
    const committed = self.host.bootPublicKey;
    const pair = this.#ring.pair;
    const mayInstall = pair !== null && committed !== null && equalBytes(pair.publicKey, committed);
    return { journal: this.#ring.journal, mayInstall, refused: this.#refused };
  }

  /**
   * Writes to the journal that these SAs are about to be installed. A key that the kernel has refused is in
   * the journal already. From now on it counts as used, until the kernel refuses it again.
   *
   * @throws when the journal cannot be written: then no SA may be installed
   */
  record(sas: readonly DesiredSa[]): void {
    const fresh = sas.flatMap(({ installation }) =>
      installation === null || this.#refused.has(installation.context) ? [] : [installation]
    );
    if (fresh.length > 0) this.#ring.record(fresh);
    for (const { installation } of sas) {
      if (installation !== null) this.#refused.delete(installation.context);
    }
  }

  /** Removes journal records of retired epochs. To be called when these have no SA left. */
  compact({ bySlot }: DesiredSlots): void {
    const live = new Map<Id, readonly number[]>();
    for (const { networkId, epochs, self } of bySlot.values()) {
      const retired = (epochs[0] ?? 0) - epochs.length;
      if (retired <= (this.#compacted.get(networkId) ?? 0)) continue;
      // A restore brings a new boot key, and lower epochs. A round from before it must not retire these.
      if (!this.state(self).mayInstall) continue;
      live.set(networkId, epochs);
      this.#compacted.set(networkId, retired);
    }
    if (live.size > 0) this.#ring.compact(live);
  }

  /** Notes that the kernel has explicitly refused an SA, so its key was not used. */
  noteRefused({ installation }: DesiredSa): void {
    if (installation !== null) this.#refused.add(installation.context);
  }

  /**
   * The key of an SA.
   *
   * @throws {KeyAgreementError} when the peer's boot key is weak
   */
  derive(desired: DesiredSlot, sa: DesiredSa): SecretBytes {
    const { bootKey: peer, borrowed } = desired.peers.get(sa.peer)?.desired ?? {};
    const epochs = sa.isBorrowed ? [borrowed] : desired.network?.encryption?.epochs;
    const secret = epochs?.find((one) => one?.epoch === sa.epoch)?.secret;
    const { context } = sa;
    if (
      secret === undefined || peer === undefined || peer === null || context === null ||
      this.#pair === null
    ) {
      throw new TypeError(`Cannot derive key of epoch ${sa.epoch}: a part of it is not known`);
    }
    let agreed = this.#agreed.get(peer);
    if (agreed === undefined) {
      agreed = agreeKey(this.#pair, decodeBase64url(peer));
      this.#agreed.set(peer, agreed);
    }
    return deriveSaKey(secret, agreed, context);
  }
}
