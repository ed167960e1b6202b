/** The lifetimes of operators and join tokens. An extension restarts the count, so that a wrong clock at that moment adds nothing. */
import type { Moment, Token } from "../../../model/mod.ts";
import { ageMs } from "../../../protocol/mod.ts";

/** An operator or a token. */
export type Expiring = Pick<Token, "created" | "extended" | "lifetimeMs">;

/** How long it is still valid; 0 or less: it has expired. */
export function remainingMs({ created, extended, lifetimeMs }: Expiring, now: Moment): number {
  return lifetimeMs - ageMs(extended ?? created, now);
}

/** Returns a copy that is valid for at least this long from now. It is the same object if nothing changes. */
export function extendedBy<One extends Expiring>(one: One, lifetimeMs: number, now: Moment): One {
  return lifetimeMs > remainingMs(one, now) ? { ...one, extended: now, lifetimeMs } : one;
}
