import { SecretBytes } from "../../base/mod.ts";
import type { WireGuardKeys } from "../../model/mod.ts";
import { bootKeyPair } from "./boot_key_pair.ts";

/** Turns 32 random bytes into the keys that `wg genkey` and `wg pubkey` would print. */
export function wireGuardKeys(random: Uint8Array): WireGuardKeys {
  // The kernel reports its key clamped (RFC 7748 section 5), so an unclamped one would look like drift.
  const clamped = random.map((byte, at) =>
    at === 0 ? byte & 248 : at === 31 ? byte & 127 | 64 : byte
  );
  const { publicKey } = bootKeyPair(new SecretBytes(clamped));
  return { privateKey: clamped.toBase64(), publicKey: publicKey.toBase64() };
}
