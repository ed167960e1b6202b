/**
 * Names of workloads: a small DNS server that answers each workload of this host from what the cluster has told
 * the host. Pure: the sockets and the host's own resolver are arguments.
 *
 * | question                                      | answer                                                  |
 * |-----------------------------------------------|---------------------------------------------------------|
 * | address of `web`, or of `web.shop`            | its addresses on the client's first network that has it |
 * | other records of the same names               | there are none, but the name exists                     |
 * | the same names while `web` is down            | no such name                                            |
 * | any of these with `.agent.internal`           | the same; no question in this domain is passed on       |
 * | name of an address (`2.0.64.10.in-addr.arpa`) | `web.shop`, if a network of the client has it           |
 * | a DNS record of one of those networks         | the addresses of its target                             |
 * | anything else                                 | that of the host's own name servers                     |
 * | the same, from internal networks alone        | refused                                                 |
 *
 * Contract:
 * - a workload learns only names of its own networks;
 * - an exact record overrides a name on its network, and a wildcard answers only what nothing else has;
 * - the host itself gets only names that end in one of its networks, and none of its questions goes back to its resolver;
 * - a damaged message gets no answer.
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
