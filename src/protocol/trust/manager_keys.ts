import { type Clock, decodeUtf8, type Id, isObject } from "../../base/mod.ts";
import { isLaterKey, mayLackLinks, type PeerIdentity } from "../../lib/ca/mod.ts";
import { fetchRootUnverified } from "../../lib/tls/mod.ts";
import type { ManagerRecord, RootExposure } from "../../model/mod.ts";
import { Header } from "../mod.ts";

/** How long a manager may take to show the succession of its keys. */
const TIMEOUT_MS = 3_000;

/** The parts of a certificate by which a manager is recognized. */
export type ShownKey = Pick<PeerIdentity, "id" | "spkiHash">;

/**
 * Recognizes managers by their keys. A certificate is not enough: a former manager has the authority's key
 * until the root is replaced, and can sign any id with it. A key counts as on record if the record has it, or
 * if a key in the record has signed it as its successor.
 */
export class ManagerKeys {
  readonly #record: () => readonly ManagerRecord[];
  readonly #clock: Clock;
  readonly #closing = new AbortController();
  /** The newest succession that each manager has proved. */
  readonly #proved = new Map<Id, { readonly from: string; readonly to: string }>();
  /** By address. One request at a time limits the work that a forger can cause. */
  readonly #fetching = new Map<string, Promise<readonly string[]>>();
  /** The keys that each manager on record has last named as those of the managers. */
  readonly #named = new Map<Id, readonly string[]>();

  /** `record` gives the managers that this host is sure of. */
  constructor(record: () => readonly ManagerRecord[], clock: Clock) {
    this.#record = record;
    this.#clock = clock;
  }

  /** Minimum number of managers on record that are more than half of them. */
  get majority(): number {
    return Math.floor(new Set(this.#record().map(({ id }) => id)).size / 2) + 1;
  }

  /** The keys in the record for this id; none if it is no manager there. */
  of(id: Id): readonly string[] {
    return this.#record().filter((manager) => manager.id === id).flatMap(({ keys }) => keys);
  }

  /** Whether this key is on record for this manager. */
  has({ id, spkiHash }: ShownKey): boolean {
    const keys = this.of(id);
    const proved = this.#proved.get(id);
    return keys.includes(spkiHash) || (proved?.to === spkiHash && keys.includes(proved.from));
  }

  /** As {@linkcode ManagerKeys.has}, but asks the address for a succession if necessary. Never rejects. */
  async prove(peer: ShownKey, address: string): Promise<boolean> {
    await this.#followLinks(peer, address);
    return this.has(peer);
  }

  /** Resolves with the links that the address has shown, if it had to be asked. */
  async #followLinks(peer: ShownKey, address: string): Promise<readonly string[]> {
    if (this.has(peer) || this.of(peer.id).length === 0) return [];
    const fetching = this.#fetching.get(address) ??
      this.#fetchLinks(address).finally(() => this.#fetching.delete(address));
    this.#fetching.set(address, fetching);
    const links = await fetching;
    const from = this.of(peer.id).find((key) => isLaterKey(links, key, peer.spkiHash));
    if (from !== undefined) this.#proved.set(peer.id, { from, to: peer.spkiHash });
    return links;
  }

  /** Notes which keys an answer names as those of the managers, if it comes from a manager on record. */
  hear({ peer, headers }: { readonly peer: ShownKey; readonly headers: Headers }): void {
    const keys = headers.get(Header.managerKeys);
    if (keys !== null && this.has(peer)) this.#named.set(peer.id, keys.split(","));
  }

  /** Whether the witness has named the managers' keys, and none of them is this peer's. */
  isDisownedBy(witness: Id, peer: ShownKey): boolean {
    const own = [peer.spkiHash, ...(this.has(peer) ? this.of(peer.id) : [])];
    return this.#named.get(witness)?.some((key) => own.includes(key)) === false;
  }

  /** Whether a manager on record has named the managers' keys, and none of them is this manager's. */
  isCalledFormer(id: Id): boolean {
    const peer = { id, spkiHash: this.#proved.get(id)?.to ?? this.of(id)[0] ?? "" };
    return this.#record().some((witness) => this.isDisownedBy(witness.id, peer));
  }

  /**
   * Whether this key is on record, or a manager on record has named it. One manager's word is not enough to make
   * the peer a witness.
   */
  knows(peer: ShownKey): boolean {
    return this.has(peer) ||
      this.#record().some(({ id }) => this.#named.get(id)?.includes(peer.spkiHash));
  }

  /**
   * Why a node must send no request to this server; null if it may. A server with an unknown id may have
   * replaced all managers, or have restored a backup. If an exposed root has signed its certificate, it may also be a former manager.
   * A manager whose links no longer reach back to the record counts as unknown. A forger gains nothing by that,
   * because it could as well invent an id.
   */
  async screen(
    peer: ShownKey & Pick<PeerIdentity, "rootHash">,
    address: string,
    { isRootExposed = false, unexposedRoot }: RootExposure = {},
  ): Promise<string | null> {
    const links = await this.#followLinks(peer, address);
    const isUnknown = this.of(peer.id).length === 0 || mayLackLinks(links);
    const isTrusted = !isRootExposed ||
      (unexposedRoot !== undefined && peer.rootHash === unexposedRoot);
    if (this.knows(peer) || (isUnknown && isTrusted)) return null;
    return "its key does not belong to a manager known to this host. " +
      `If you are sure that it is a manager, run: agent follow ${address}`;
  }

  /** Aborts the requests that are under way. */
  close(): void {
    this.#closing.abort();
  }

  /** The server need not be verified, because the links prove themselves. */
  async #fetchLinks(address: string): Promise<readonly string[]> {
    const limits = { timeoutMs: TIMEOUT_MS, clock: this.#clock, signal: this.#closing.signal };
    try {
      const { body } = await fetchRootUnverified({ address, ...limits });
      const reply: unknown = JSON.parse(decodeUtf8(body));
      return isObject(reply) && Array.isArray(reply.keyLinks) ? reply.keyLinks.map(String) : [];
    } catch {
      // Without an answer nothing is proved. The next connection asks again.
      return [];
    }
  }
}
