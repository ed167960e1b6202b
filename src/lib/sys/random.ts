import type { Bytes, Random } from "../../base/mod.ts";

/** Maximum length of one call of `crypto.getRandomValues` (Web Cryptography API, section 10.1.1). */
const MOST_AT_ONCE_BYTES = 65_536;

/** The kernel's randomness. */
export const systemRandom: Random = {
  bytes: (length: number): Bytes => {
    const bytes = new Uint8Array(length);
    for (let start = 0; start < length; start += MOST_AT_ONCE_BYTES) {
      crypto.getRandomValues(bytes.subarray(start, start + MOST_AT_ONCE_BYTES));
    }
    return bytes;
  },
  below: (limit: number): number => {
    if (!Number.isInteger(limit) || limit < 1 || limit > 2 ** 32) {
      throw new RangeError(`Cannot draw a number below ${limit}: it is not in 1..2^32`);
    }
    // Repeat draws from the largest multiple of `limit` on: they would make small results more
    // likely.
    const fair = 2 ** 32 - (2 ** 32 % limit);
    for (;;) {
      const [drawn = 0] = crypto.getRandomValues(new Uint32Array(1));
      if (drawn < fair) return drawn % limit;
    }
  },
};

/**
 * Has the runtime seed the random generator of its TLS library, off the thread. Otherwise the first handshake
 * does that, and holds the thread for over 100 ms on a slow core.
 */
export function seedTlsEarly(): void {
  // The making of this key uses that generator, on a different thread.
  crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, false, ["sign"]).catch(() => {
    // The first handshake meets the same fault, and reports it.
  });
}
