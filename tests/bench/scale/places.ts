/** What both sides of the benchmark know about the light members. A member's place counts them from 0. */

/** Has the addresses of all light members (RFC 2544). */
export const MEMBERS_PREFIX = "198.18.0.0/15";

export function underlayAddressOf(place: number): string {
  return `198.18.${Math.floor(place / 254)}.${place % 254 + 1}`;
}

/** The places from `from` to before `to`. */
export function places(to: number, from = 0): number[] {
  return Array.from({ length: Math.max(0, to - from) }, (_, offset) => from + offset);
}

/** Does the work for each item, for at most `atOnce` at a time. */
export async function forEach<Item>(
  items: readonly Item[],
  atOnce: number,
  work: (item: Item) => Promise<unknown>,
): Promise<void> {
  const left = items.values();
  await Promise.all(
    places(atOnce).map(async () => {
      for (const item of left) await work(item);
    }),
  );
}
