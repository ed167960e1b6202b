import { isNamedAddress, isObject, type Logger, messageOf } from "../../base/mod.ts";
import type { AddressMemory } from "../../lib/tls/mod.ts";
import { isDialable } from "../../protocol/mod.ts";
import { JsonFile, LAST_ADDRESSES_FILE } from "../files/mod.ts";
import type { NodeFiles } from "../ports.ts";

/** Maximum number of managers in it. */
const MAX_MANAGERS = 16;

/**
 * Keeps the IP address at which the name of each manager has last led to it, for a start while DNS is down. It is only
 * one more address to try, so a lost or wrong file does no harm.
 */
export class LastAddresses implements AddressMemory {
  readonly #file: JsonFile<Readonly<Record<string, string>>>;
  readonly #logger: Logger;
  /** The newest is last. */
  readonly #addresses: Map<string, string>;

  constructor(files: NodeFiles, logger: Logger) {
    this.#file = new JsonFile(files, LAST_ADDRESSES_FILE);
    this.#logger = logger;
    this.#addresses = new Map(this.#file.tryRead(addressesIn));
  }

  recall(manager: string): string | undefined {
    return this.#addresses.get(manager);
  }

  keep(manager: string, address: string): void {
    if (this.#addresses.get(manager) === address) return;
    this.#addresses.delete(manager);
    this.#addresses.set(manager, address);
    const kept = Object.fromEntries([...this.#addresses].slice(-MAX_MANAGERS));
    try {
      this.#file.write(kept);
    } catch (error) {
      this.#logger.warn("Cannot save a manager's address", { reason: messageOf(error) });
    }
  }
}

function addressesIn(kept: unknown): readonly (readonly [string, string])[] {
  return Object.entries(isObject(kept) ? kept : {}).flatMap(([manager, address]) =>
    isDialable(address) && !isNamedAddress(address) ? [[manager, address] as const] : []
  );
}
