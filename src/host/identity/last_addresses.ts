import {
  decodeUtf8,
  encodeUtf8,
  isNamedAddress,
  isObject,
  type Logger,
  messageOf,
} from "../../base/mod.ts";
import type { AddressMemory } from "../../lib/tls/mod.ts";
import { isDialable } from "../../protocol/mod.ts";
import { LAST_ADDRESSES_FILE } from "../files/mod.ts";
import type { NodeFiles } from "../ports.ts";

/** Maximum number of managers in it. */
const MAX_MANAGERS = 16;

/**
 * Keeps the IP address at which the name of each manager has last led to it, for a start while DNS is down. It is only
 * one more address to try, so a lost or wrong file does no harm.
 */
export class LastAddresses implements AddressMemory {
  readonly #files: NodeFiles;
  readonly #logger: Logger;
  /** The newest is last. */
  readonly #addresses: Map<string, string>;

  constructor(files: NodeFiles, logger: Logger) {
    this.#files = files;
    this.#logger = logger;
    this.#addresses = new Map(read(files));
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
      this.#files.write(LAST_ADDRESSES_FILE, encodeUtf8(JSON.stringify(kept)));
    } catch (error) {
      this.#logger.warn("The address of a manager was not saved", { reason: messageOf(error) });
    }
  }
}

function read(files: NodeFiles): readonly (readonly [string, string])[] {
  try {
    const kept: unknown = JSON.parse(
      decodeUtf8(files.read(LAST_ADDRESSES_FILE) ?? new Uint8Array()),
    );
    return Object.entries(isObject(kept) ? kept : {}).flatMap(([manager, address]) =>
      isDialable(address) && !isNamedAddress(address) ? [[manager, address] as const] : []
    );
  } catch {
    return [];
  }
}
