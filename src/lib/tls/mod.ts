/**
 * Carries all control traffic to and between managers, over `node:https`. It uses TLS 1.3, with certificates from the
 * cluster's CA on both sides. Start with `listening/listener.ts`. What hosts tell each other directly, such as keys while
 * they are offline, travels over UDP instead.
 *
 * The runtime's verification of a peer is never used. On a resumed session it accepts a self-signed certificate, and as
 * a client it accepts a certificate whose issuer merely has the right name. {@linkcode Listener} and {@linkcode Dialer}
 * therefore check the certificate with `ca`'s `PeerVerifier` on every connection, before any request data is passed on
 * or sent. No other TLS server may run in the process, because all servers would share session tickets.
 *
 * - {@linkcode Listener} serves a `fetch` handler to members. Unauthenticated peers have tight limits, which never
 *   affect members. The connection authenticates the sender of each request.
 * - {@linkcode Dialer} sends requests and opens streams, only to managers. A joining node uses it without a
 *   certificate, but still verifies the server. If a manager has a DNS name or several addresses, the dialer tries them
 *   all at once and remembers the one that worked.
 * - {@linkcode ManagerStreams} maintains framed streams between managers, on the same port.
 * - {@linkcode fetchRootUnverified} is the only exchange with an unverified server.
 *
 * TLS reads have no backpressure here: a paused reader still receives data. A protocol with long streams needs its own
 * flow control, because this folder only closes connections that exceed its byte limits.
 *
 * ```ts
 * import type { Clock, Logger } from "../../base/mod.ts";
 * import type { Trust } from "../ca/mod.ts";
 * import { Dialer, startListener, type TlsIdentity } from "./mod.ts";
 *
 * interface Parts { identity: TlsIdentity; trust: Trust; clock: Clock; logger: Logger }
 *
 * async function example(parts: Parts) {
 *   const listener = await startListener({
 *     ...parts,
 *     port: 7443,
 *     authorize: (peer) => peer.identity === null ? "stranger" : "member",
 *     handle: (_request, peer) => new Response(`Hello, ${peer.address}`),
 *   });
 *   const dialer = new Dialer(parts);
 *   const answer = await dialer.request({ address: "192.0.2.1:7443", method: "GET", path: "/" });
 *   await listener.close();
 *   return answer.status; // 200
 * }
 * ```
 *
 * @module
 */
export type { PeerInfo, Standing, TlsIdentity } from "./peer.ts";
export { FairPlaces } from "./listening/fair_places.ts";
export type { ListenerLimits } from "./listening/limits.ts";
export type { Listener, ListenerOptions } from "./listening/listener.ts";
export { createManagerStreams, startListener } from "./for_managers.ts";
export { Dialer } from "./dialing/dialer.ts";
export type {
  AddressMemory,
  DialerOptions,
  DialRequest,
  DialResponse,
  DialRoute,
  DialStream,
} from "./dialing/dial_types.ts";
export type { FoundAddress } from "./dialing/address_search.ts";
export { type LookUp, resolveAddress } from "./dialing/look_up.ts";
export {
  blameProxy,
  dialTargetsOf,
  type ProxyPorts,
  proxyStatus,
  useProxy,
} from "./dialing/proxy.ts";
export type { ProxySetting } from "./dialing/proxy_setting.ts";
export type { UpgradeRequest } from "./dialing/dial_upgrade.ts";
export { TlsDialError, type TlsDialErrorCode } from "./dialing/dial_error.ts";
export {
  decodeShownRoots,
  fetchRootUnverified,
  type RootFetchOptions,
  type UnverifiedRoot,
} from "./dialing/root_fetch.ts";
export type { Lane, ManagerStreams, ManagerStreamsOptions } from "./streams/manager_streams.ts";
export type { StreamStats } from "./streams/outgoing_stream.ts";
export type { StreamLimits } from "./streams/stream_limits.ts";
export type { ByteReceiver, ByteStream, Upgrade } from "./listening/upgrade.ts";
export { isUnknownRoot } from "./dialing/later_roots.ts";
export { outdatedPeerOf } from "./outdated.ts";
export { MAX_POOLED_PER_ADDRESS } from "./dialing/verified_agent.ts";
