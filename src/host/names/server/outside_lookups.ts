import type { Clock, Id } from "../../../base/mod.ts";
import { WORKLOAD_DOMAIN } from "../../../protocol/mod.ts";
import type { NameClient } from "./directory.ts";
import { matchWildcard } from "./records.ts";

/** How long a client may wait before the next step of its search. glibc allows a `timeout` of up to 30 seconds. */
const STEP_MS = 35_000;
/** Maximum number of names that are remembered for one client. */
const MAX_NAMES = 4096;

const SUFFIX = `.${WORKLOAD_DOMAIN}`;

/**
 * Keeps wildcards from capturing outside names through a search list.
 *
 * If `api.vendor.example` fails, or lacks one address family, a C library tries `api.vendor.example.corp.example`. The wildcard
 * `*.corp.example` would match that, and no response code stops all libraries. So the first name is remembered, and the second
 * gets no answer from a wildcard. Names without a dot are not remembered: to complete them is the purpose of a search list.
 */
export class OutsideLookups {
  readonly #clock: Clock;
  /** When each name was last asked for, oldest first. Each client has its own, so that none can displace another's names. */
  readonly #byClient = new Map<Id, Map<string, number>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Notes a query for a name that the cluster does not have. With a high `ndots`, a search begins in `agent.internal`, and that
   * step reveals the name before the host's domains are tried.
   */
  note({ id, networks }: NameClient, asked: string): void {
    const name = asked.endsWith(SUFFIX) ? asked.slice(0, -SUFFIX.length) : asked;
    if (!name.includes(".") || !networks.some(({ records }) => records.hasWildcards)) return;
    const nowMs = this.#clock.monotonicMs();
    const names = this.#byClient.getOrInsertComputed(id, () => new Map());
    names.delete(name);
    names.set(name, nowMs);
    for (const [oldest, atMs] of names) {
      if (names.size <= MAX_NAMES && nowMs - atMs < STEP_MS) break;
      names.delete(oldest);
    }
  }

  /**
   * Whether a name that a wildcard matches is an outside name that the client has just tried, followed by a search domain.
   *
   * @param domains the host's search list. A container or a device can have its own, so any domain under the wildcard counts too.
   */
  isExpansion({ id, networks }: NameClient, name: string, domains: readonly string[]): boolean {
    const names = this.#byClient.get(id);
    if (names === undefined) return false;
    const wildcard = matchWildcard(name, networks)?.record.name.slice(1);
    for (let dot = name.indexOf("."); dot >= 0; dot = name.indexOf(".", dot + 1)) {
      const atMs = names.get(name.slice(0, dot));
      if (atMs === undefined || this.#clock.monotonicMs() - atMs >= STEP_MS) continue;
      if (domains.includes(name.slice(dot + 1))) return true;
      if (wildcard !== undefined && name.slice(dot).endsWith(wildcard)) return true;
    }
    return false;
  }

  /** Forgets the clients that have none of these endpoints. */
  keepOnly(endpoints: readonly { readonly endpointId: Id }[]): void {
    if (this.#byClient.size === 0) return;
    const present = new Set(endpoints.map(({ endpointId }) => endpointId));
    for (const id of this.#byClient.keys()) if (!present.has(id)) this.#byClient.delete(id);
  }
}
