import { messageOf } from "../../base/mod.ts";
import { Connection, NetlinkError, type NftTable, replaceNftTable } from "../../lib/netlink/mod.ts";
import type { Host, Namespace } from "./host.ts";

/**
 * Something that a kernel can do or not, found out by trying. A success is final. A failure is tried again when
 * its owner asks for it, because an administrator may have installed a module.
 */
export class Ability {
  readonly #probe: () => string | Promise<string>;
  readonly #onChange: () => void;
  #answer: string | null = null;
  #pending: Promise<void> | null = null;
  #isStale = true;

  /**
   * @param probe returns `ok`, or the reason and its remedy
   * @param onChange called when the answer has changed
   */
  constructor(probe: () => string | Promise<string>, onChange: () => void = () => {}) {
    this.#probe = probe;
    this.#onChange = onChange;
  }

  /** `ok`, or why not; null before the first try has ended. */
  get answer(): string | null {
    return this.#answer;
  }

  /** Resolves when the try that is under way has ended; null when there is none. */
  get pending(): Promise<void> | null {
    return this.#pending;
  }

  /** Has the next look try again after a failure. */
  readAgain(): void {
    this.#isStale = true;
  }

  /** Tries, unless the answer is known. Resolves when there is an answer, and never rejects. */
  look(): Promise<void> {
    if (this.#answer !== "ok" && this.#isStale && this.#pending === null) {
      this.#isStale = false;
      this.#pending = this.#ask().then((answer) => {
        const before = this.#answer;
        this.#answer = answer;
        this.#pending = null;
        if (answer !== before) this.#onChange();
      });
    }
    return this.#pending ?? Promise.resolve();
  }

  async #ask(): Promise<string> {
    try {
      return await this.#probe();
    } catch (error) {
      return `unavailable (${messageOf(error)})`;
    }
  }
}

/**
 * Has the kernel check tables, without making them. A call takes tens of milliseconds, however many they are.
 *
 * @returns what the kernel lacks for one of them; null when it could have them, or may have them later
 */
export async function findTableLack(
  host: Host,
  namespace: Namespace,
  tables: readonly NftTable[],
): Promise<string | null> {
  let connection: Connection;
  try {
    connection = new Connection(host.openNftTransport(namespace));
  } catch (error) {
    return messageOf(error);
  }
  try {
    // Under a different name, because the table itself may be in place.
    const requests = tables.flatMap((table, at) =>
      replaceNftTable({ ...table, name: `agent_rehearsal${at}` })
    );
    await connection.rehearseOffThread(requests);
    return null;
  } catch (error) {
    // Any other error may pass. If it lasts, the table itself cannot be made either.
    return isLack(error) ? error.message : null;
  } finally {
    connection.close();
  }
}

/** Whether a request was refused because the kernel has no nf_tables, or lacks a part that the rules need. */
export function isLack(error: unknown): error is NetlinkError {
  // `EPROTO`: conntrack is missing for the table's family.
  const codes = ["EAFNOSUPPORT", "EINVAL", "ENOENT", "EOPNOTSUPP", "EPROTO", "EPROTONOSUPPORT"];
  return error instanceof NetlinkError && codes.includes(error.code);
}
