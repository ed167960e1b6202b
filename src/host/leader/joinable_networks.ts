import type { JoinableNetwork } from "../../model/mod.ts";
import { joinableDigest } from "../../protocol/mod.ts";

/** `announced`: the list as of the last answer to a report will do. `present`: it must have every change made so far. */
export type ListAge = "announced" | "present";

/** The networks that this host may join. It asks the leader only when that has announced a different list. */
export class JoinableNetworks {
  readonly #ask: (signal: AbortSignal) => Promise<readonly JoinableNetwork[]>;
  readonly #announced: () => string | null;
  #known: { readonly networks: readonly JoinableNetwork[]; readonly digest: string } | null = null;

  /** @param announced the digest that the leader has named; null without a leader, or with one that names none */
  constructor(
    ask: (signal: AbortSignal) => Promise<readonly JoinableNetwork[]>,
    announced: () => string | null,
  ) {
    this.#ask = ask;
    this.#announced = announced;
  }

  async list(age: ListAge, signal: AbortSignal): Promise<readonly JoinableNetwork[]> {
    const known = this.#known;
    if (age === "announced" && known?.digest === this.#announced()) return known.networks;
    const networks = await this.#ask(signal);
    this.#known = { networks, digest: joinableDigest(networks) };
    return networks;
  }
}
