import { decodeBase64url, encodeBase64url, type Id, RepeatingTask } from "../../base/mod.ts";
import { digestOfRoots, type Trust } from "../../lib/ca/mod.ts";
import { systemClock } from "../../lib/sys/mod.ts";
import type { Dialer, Listener } from "../../lib/tls/mod.ts";
import type { Authority } from "../../model/mod.ts";
import type { Applied, ClusterState } from "../state/mod.ts";

/** How long connections with a retired key may stay open. Their pending requests can finish meanwhile. */
const RECHECK_MS = 1_000;
/** Maximum number of callers that are asked for their roots at a time: any stranger can be one. */
const MAX_ASKED = 4;

/**
 * Gives a manager's listener and dialer their roots, by the newer of two sources: its own state, and this host's
 * file. The state is ahead when a rotation begins or ends. The file is ahead on a manager that is new, or was away.
 */
export class ManagerTrust {
  readonly #state: () => ClusterState;
  readonly #dialer: Dialer;
  readonly #rechecks = new RepeatingTask(systemClock, () => this.#recheck());
  /** Members whose connections the next recheck covers. */
  readonly #rekeyed = new Set<Id>();
  #hasNewAuthority = false;
  readonly #asked = new Set<string>();
  #listener: Listener | null = null;
  #ofHost: Trust;
  #authority: Authority | null = null;
  /** Identifies the roots in use. */
  #digest = "";

  constructor(state: () => ClusterState, ofHost: Trust, dialer: Dialer) {
    this.#state = state;
    this.#ofHost = ofHost;
    this.#dialer = dialer;
  }

  /** The roots to trust now. */
  get present(): Trust {
    const state = this.#state();
    if (!state.exists) return this.#ofHost;
    const { clusterId, authority: { roots }, rootHistory } = state;
    const replaced = rootHistory.replaced.map(({ root }) => root).filter((root) =>
      !roots.includes(root)
    );
    const known = [...roots, ...replaced];
    if (!this.#ofHost.roots.every((root) => known.includes(encodeBase64url(root)))) {
      return this.#ofHost;
    }
    return {
      clusterId,
      roots: roots.map(decodeBase64url),
      replacedRoots: replaced.map(decodeBase64url),
    };
  }

  /** The listener has started. */
  serve(listener: Listener): void {
    this.#listener = listener;
    this.#update();
  }

  /** This host's file has these roots now. */
  setHostTrust(trust: Trust): void {
    this.#ofHost = trust;
    this.#update();
  }

  /** Entries or a snapshot were applied. */
  onApplied(results: readonly Applied[]): void {
    for (const { changed } of results) {
      this.#hasNewAuthority ||= changed.authority === "changed";
      for (const id of changed.rekeyedNodes ?? []) this.#rekeyed.add(id);
    }
    if (this.#hasNewAuthority || this.#rekeyed.size > 0) this.#rechecks.later(RECHECK_MS);
    const state = this.#state();
    // A snapshot does not say what it has changed.
    if (!state.exists || this.#authority === state.authority) return;
    this.#authority = state.authority;
    this.#update();
  }

  /**
   * A caller has shown a certificate of an unknown root while no leader is known. It may be a new manager, if the
   * root and all other managers were replaced while this one was away. The caller will try again.
   */
  askCaller(address: string): void {
    if (this.#asked.has(address) || this.#asked.size >= MAX_ASKED) return;
    this.#asked.add(address);
    void this.#dialer.askForRoots(address).finally(() => this.#asked.delete(address));
  }

  close(): void {
    this.#rechecks.close();
  }

  /** A root rotation retires a key of every member. Checking all connections for each would take quadratic time. */
  #recheck(): void {
    if (this.#hasNewAuthority) this.#listener?.recheck();
    else for (const id of this.#rekeyed) this.#listener?.recheckPeer(id);
    this.#hasNewAuthority = false;
    this.#rekeyed.clear();
  }

  #update(): void {
    const trust = this.present;
    const digest = `${digestOfRoots(trust.roots)} ${trust.replacedRoots?.length}`;
    // New roots make the listener verify all its connections again.
    if (this.#listener === null || digest === this.#digest) return;
    this.#digest = digest;
    this.#listener.setTrust(trust);
    this.#dialer.setTrust(trust);
  }
}
