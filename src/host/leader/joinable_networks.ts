import { type Cancel, isObject, type JsonObject } from "../../base/mod.ts";
import type { JoinableNetwork, NetworksHeader } from "../../model/mod.ts";
import { joinableDigest } from "../../protocol/mod.ts";

/** `announced`: the list as the leader has last announced it will do. `present`: it must have every change made so far. */
export type ListAge = "announced" | "present";

/**
 * The networks that this host may join. The leader sends each change on the stream, so a new network causes no request. The answer to each
 * report has the list's digest, which shows a change that the host has missed, as between two streams. Only then does it ask.
 */
export class JoinableNetworks {
  readonly #ask: (signal: AbortSignal) => Promise<readonly JoinableNetwork[]>;
  readonly #announced: () => string | null;
  readonly #listeners = new Set<() => void>();
  #known: { readonly networks: readonly JoinableNetwork[]; readonly digest: string } | null = null;
  /** The last change on the present stream. The answer to a report can be older than that, or ahead of it. */
  #latest: NetworksHeader | null = null;

  /** @param announced the digest in the last answer to a report; null without a leader, or with one that names none */
  constructor(
    ask: (signal: AbortSignal) => Promise<readonly JoinableNetwork[]>,
    announced: () => string | null,
  ) {
    this.#ask = ask;
    this.#announced = announced;
  }

  async list(age: ListAge, signal: AbortSignal): Promise<readonly JoinableNetwork[]> {
    const [known, announced, latest] = [this.#known, this.#announced(), this.#latest];
    if (age === "announced" && known !== null && announced !== null) {
      if (known.digest === announced || known.digest === latest?.digest) return known.networks;
    }
    const networks = await this.#ask(signal);
    const digest = joinableDigest(networks);
    // A change that has arrived meanwhile may be newer than the answer.
    if (this.#latest === latest || this.#latest?.digest === digest) {
      this.#known = { networks, digest };
    }
    return networks;
  }

  /** Calls `listener` after each change that the leader sends. */
  watch(listener: () => void): Cancel {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Applies the header of a frame. If it does not fit the known list, the next call of `list` asks the leader. */
  take(header: JsonObject): void {
    const change = decodeChange(header);
    if (change === null) return;
    this.#latest = change;
    const known = this.#known;
    if (known !== null && known.digest !== change.digest) {
      const { digest, since, changed, removed } = change;
      const outdated = new Set([...removed, ...changed.map(({ id }) => id)]);
      const networks = [...known.networks.filter(({ id }) => !outdated.has(id)), ...changed]
        .sort((one, other) => one.id < other.id ? -1 : 1);
      const fits = since === known.digest && joinableDigest(networks) === digest;
      this.#known = fits ? { networks, digest } : null;
    }
    for (const listener of this.#listeners) listener();
  }

  /** A new stream does not repeat the changes before it. */
  streamOpened(): void {
    this.#latest = null;
  }
}

/** Checks only the outline, because the digest vouches for the content. */
function decodeChange(header: JsonObject): NetworksHeader | null {
  const { digest, changed, removed } = header;
  const isValid = typeof digest === "string" && Array.isArray(removed) && Array.isArray(changed) &&
    changed.every(isObject);
  return isValid ? header as unknown as NetworksHeader : null;
}
