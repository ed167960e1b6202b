/**
 * A small DNS server that answers this host's workloads from the state that the cluster has sent to the host. The
 * server is pure: its sockets and the host's resolver are passed in. Start with `server/name_server.ts`.
 *
 * | query                                         | response                                                |
 * |-----------------------------------------------|---------------------------------------------------------|
 * | address of `web`, or of `web.shop`            | its addresses on the client's first network that has it |
 * | other record types for the same names         | no records, but the name exists                         |
 * | the same names while `web` is down            | no such name                                            |
 * | any of these with `.agent.internal`           | the same; queries in this domain are never forwarded    |
 * | reverse lookup (`2.0.64.10.in-addr.arpa`)     | `web.shop`, if one of the client's networks has it      |
 * | a DNS record on one of those networks         | the addresses of its target                             |
 * | anything else                                 | forwarded to the host's name servers                    |
 * | the same, from only internal networks         | refused                                                 |
 *
 * Guarantees:
 * - A workload learns only the names on its own networks.
 * - An exact record overrides a workload's name on its network. A wildcard applies only if nothing else matches, and
 *   not to an outside name that the client's search list has expanded.
 * - The host itself resolves only names that end in one of its networks, and its queries are never forwarded back to
 *   its resolver.
 * - A malformed message gets no response.
 *
 * ```ts
 * import type { Bytes } from "../../base/mod.ts";
 * import type { LocalEndpoint, Projection } from "../../model/mod.ts";
 * import { NameServer, type NameServerOptions } from "./mod.ts";
 *
 * interface Known { projection: Projection; web: LocalEndpoint }
 *
 * async function example(options: NameServerOptions, { projection, web }: Known, query: Bytes) {
 *   const server = new NameServer(options);
 *   server.update(projection, [web]);
 *   const { networkId } = web;
 *   return await server.answer(query, { networkId, ip: "10.64.0.2", transport: "udp" });
 * }
 * ```
 *
 * @module
 */
export type { NetworkNames } from "./server/directory.ts";
export type { DnsTransport } from "./server/message.ts";
export {
  type DnsReply,
  type HostResolver,
  NameServer,
  type NameServerOptions,
  type QuerySource,
} from "./server/name_server.ts";
export type { Resolver } from "./server/upstream.ts";
export type { RuntimeContainer, RuntimeNames } from "./server/runtime_names.ts";
export { findOwnUses } from "./own_uses.ts";
export { hostResolver, readNameServers, readResolverSettings } from "./host_resolver.ts";
export { intercept, type Interception, INTERCEPTION_PORT } from "./interception.ts";
export { LastingNames } from "./lasting_names.ts";
export { nameFaults } from "./name_faults.ts";
export { MachineNameService } from "./name_service.ts";
export { PodmanResolvers } from "./podman_resolvers.ts";
export { Resolved } from "./resolved.ts";
export { ResolvConfWatch } from "./resolv_conf_watch.ts";
export { TYPE_A } from "./server/constants.ts";
export {
  decodeAddresses,
  encodeQuery,
  resolveName,
  type ResolverFiles,
  type StubPorts,
} from "./stub_resolver.ts";
export { releaseHeldQueries } from "./holding.ts";
