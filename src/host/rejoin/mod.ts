/**
 * Lets an evicted or unlisted host join as a new node. {@linkcode prepareRejoin} deletes the former node and its networks, and
 * keeps what the new node inherits. An unlisted host still has working networks, so it first asks whether it would be admitted.
 *
 * ```ts
 * import { prepareRejoin, type Rejoin } from "./mod.ts";
 *
 * async function example(options: Rejoin, join: () => Promise<void>) {
 *   if (await prepareRejoin("unlisted", options)) await join();
 * }
 * ```
 *
 * @module
 */
export { prepareRejoin, type Rejoin } from "./rejoin.ts";
