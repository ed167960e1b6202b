/**
 * Counts the connections of the networks that have a connection log, and names their ends. Only a host with such a network loads
 * this folder. Start with `connections_part.ts`.
 *
 * Each connection is counted in exactly one place, where both ends still have their own addresses:
 *
 * | connection                                                      | place                                    |
 * |-----------------------------------------------------------------|------------------------------------------|
 * | within the network, also with a virtual IP, a LAN or a device   | the sandbox of the server's host         |
 * | to a published service, or from a replica to its own virtual IP | the balancer                             |
 * | egress and published ports of a process or a CNI container      | the gateway                              |
 * | the same for Docker's containers                                | the host's namespace, at Docker's bridge |
 *
 * The kernel adds up by address for a period, and the agent names the addresses when the period ends. So a period ends before an
 * address loses its holder, and a stalled agent only makes a period longer. The table drops no packet, and no failure here fails a
 * round. Conntrack events would cost as much, but a stalled reader loses them or, with reliable delivery, blocks traffic.
 *
 * ```ts
 * import { ConnectionsPart, type ConnectionsPartOptions } from "./mod.ts";
 *
 * async function everyMinute(options: ConnectionsPartOptions) {
 *   const part = new ConnectionsPart(options); // `HostKernel` gives it the rounds
 *   await part.collect(); // `options.sink` now has all that the kernel has counted
 * }
 * ```
 *
 * @module
 */
export { ConnectionsPart, type ConnectionsPartOptions } from "./connections_part.ts";
export type { ConnectionSource, Holder, LoggedNetwork, LogSink, NetworkSink } from "./sink.ts";
