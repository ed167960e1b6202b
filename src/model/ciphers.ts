/** The AEAD of an SA. Both have the same sizes of key, IV and ICV. */
export type Cipher = "aes-gcm" | "chacha20-poly1305";

/** What a host says to ChaCha20-Poly1305. `wanted`: its CPU has no AES instructions. `able`: its kernel has the cipher. */
export type ChachaStance = "wanted" | "able" | "none";

/** The stance of a holder of keys, from an epoch on. */
export interface EpochStance {
  /** The first epoch for which it holds. */
  readonly from: number;
  /** It holds until the next one. */
  readonly stance: ChachaStance;
}
