import type { Moment, Token } from "../../model/mod.ts";
import { dateMs } from "../../protocol/mod.ts";
import type { TokenView } from "../../protocol/schema/mod.ts";
import { formatTime } from "../../protocol/schema/parts.ts";

/** The dates of an operator or a token. */
export function lifetimeView(
  { created, extended, lifetimeMs }: Pick<Token, "created" | "extended" | "lifetimeMs">,
  now: Moment,
): Pick<TokenView, "createdAt" | "extendedAt" | "expiresAt"> {
  const sinceMs = dateMs(extended ?? created, now);
  return {
    createdAt: formatTime(dateMs(created, now)),
    ...(extended && { extendedAt: formatTime(sinceMs) }),
    expiresAt: formatTime(sinceMs + lifetimeMs),
  };
}
