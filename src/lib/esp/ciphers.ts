/**
 * Which cipher a pair of hosts uses in an epoch. Both ends must find the same one, also from projections of different ages.
 * So a host's stance is fixed for each epoch when that begins.
 */
import type { ChachaStance, Cipher, EpochStance } from "../../model/mod.ts";

/** A holder's stances, newest first. Absent: `none` in all epochs. */
export type Stances = readonly EpochStance[] | undefined;

/** ChaCha20-Poly1305 if one of the two wants it, and the other has it. */
export function cipherOfPair(one: Stances, other: Stances, epoch: number): Cipher {
  const both = [stanceAt(one, epoch), stanceAt(other, epoch)];
  return both.includes("wanted") && !both.includes("none") ? "chacha20-poly1305" : "aes-gcm";
}

/**
 * The stances with a further one, and without those that no live epoch has. They are the same object if nothing changes.
 *
 * @param live the epochs that stay as they are
 */
export function withStance(stances: Stances, next: EpochStance, live: readonly number[]): Stances {
  const all = stanceAt(stances, next.from) === next.stance
    ? stances ?? []
    : [next, ...stances ?? []];
  const kept = all.filter((one) =>
    [next.from, ...live].some((epoch) => inForce(all, epoch) === one)
  );
  if (kept.every(({ stance }) => stance === "none")) return undefined;
  return all === stances && kept.length === all.length ? stances : kept;
}

function stanceAt(stances: Stances, epoch: number): ChachaStance {
  return inForce(stances, epoch)?.stance ?? "none";
}

function inForce(stances: Stances, epoch: number): EpochStance | undefined {
  return stances?.find(({ from }) => from <= epoch);
}
