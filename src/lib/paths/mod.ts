/**
 * Finds a path between hosts in different sites: a direct one where possible, and otherwise through a relay. Start with
 * `path_finder.ts`.
 *
 * Each host keeps a path to every relay open. A relay forwards pings between two hosts, and adds the address that each
 * came from. Both hosts thereby learn the round-trip time through that relay, and where to ping each other directly.
 * Those direct pings open both NATs.
 *
 * Guarantees:
 * - A path changes only after a fresh, authenticated reply to a ping. A lack of replies never removes a path.
 * - A datagram that is malformed, replayed or from a non-member gets no reply.
 * - A reply is sent from the address and port that received the ping.
 * - Hosts that get no reply also try from a spare port.
 * - A path that passes pings but loses traffic is abandoned.
 * - A host that gets no reply from a relay also tries TCP. Any UDP path is preferred to a TCP path.
 * - An idle pair of hosts stays on a relay, and sends nothing.
 * - Each end chooses its path independently, so the two directions may differ.
 * - The code is pure: time is an argument, and sending is a callback.
 *
 * ```ts
 * import { PathFinder, type PathFinderOptions, type PathMembers } from "./mod.ts";
 *
 * function example(options: PathFinderOptions, members: PathMembers, uptimeMs: number) {
 *   const finder = new PathFinder(options);
 *   finder.setMembers(members, uptimeMs);
 *   return finder.tick(uptimeMs); // sends the first pings, and says when to tick again
 * }
 * ```
 *
 * @module
 */
export { DATAGRAM_MAGIC, familyOfPlace, isRemote, type UdpPlace } from "./datagram.ts";
export { type FlowSource, isTcp, sparePortOf, type UdpFlow } from "./flow.ts";
export { derivePathKey, type PathKeyInputs } from "./key.ts";
export type { CarrierEntry, PathHost, PathMembers } from "./members.ts";
export {
  type FoundPath,
  PathFinder,
  type PathFinderOptions,
  type ReplayFloors,
  type TrafficReading,
} from "./path_finder.ts";
export {
  PACKET_PROTOCOL,
  type PacketKind,
  PacketStream,
  type StreamedPacket,
} from "./packet_stream.ts";
export type { PairKey } from "./session.ts";
export type { SparePortEffects } from "./spare_ports.ts";
export type { TcpEffects } from "./tcp_need.ts";
export { PathTiming } from "./timing.ts";
