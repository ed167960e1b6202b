/**
 * The basis of all other folders: bytes and their texts, addresses, ids, frames, invariants, and the ports
 * for time, randomness and logs. Pure: it imports no other folder and asks nothing of the machine.
 *
 * ```ts
 * import { Cidr, IpAddress } from "./mod.ts";
 *
 * const subnet = Cidr.parse("10.64.0.0/24");
 * subnet.contains(IpAddress.parse("10.64.0.2")); // true
 * ```
 *
 * @module
 */
export * from "./assert.ts";
export * from "./bytes.ts";
export * from "./digest.ts";
export * from "./frame.ts";
export * from "./id.ts";
export * from "./ip.ts";
export * from "./json.ts";
export * from "./mac.ts";
export * from "./ordered.ts";
export * from "./pace.ts";
export * from "./pause.ts";
export * from "./pieces.ts";
export * from "./plain_time.ts";
export * from "./ports.ts";
export * from "./principal.ts";
export * from "./refusal_log.ts";
export * from "./repeating_task.ts";
export * from "./secret.ts";
export * from "./shortage.ts";
export * from "./slicer.ts";
export * from "./socket_address.ts";
export * from "./visible.ts";
export { quote, truncate } from "./truncate.ts";
