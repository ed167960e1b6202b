/**
 * All traffic between the control planes of different hosts. It is TLS 1.3 with certificates of the cluster's
 * own CA on both sides, over `node:https`.
 *
 * The runtime's verdict about a peer is never used. On a resumed session it accepts a self-signed
 * certificate, and as a client it accepts a certificate whose issuer only has the right *name*. So
 * {@linkcode Listener} and {@linkcode Dialer} verify the certificate itself with `ca`'s `PeerVerifier`. They
 * do so on every connection, before a byte of a request is passed on or sent. No other TLS server may run in
 * the process, because all of them would share session tickets.
 *
 * - {@linkcode Listener} serves a `fetch` handler to members. Strangers have narrow limits, which members
 *   never feel. The connection proves the sender of a request.
 * - {@linkcode Dialer} makes requests and opens streams, only to managers. Without an identity it is a
 *   stranger that still verifies the server: that is how a node joins. If a manager has a name or several
 *   addresses, it tries all at once, and remembers the one that has worked.
 * - {@linkcode ManagerStreams} keeps streams of frames between managers, on the same port.
 * - {@linkcode fetchRootUnverified} is the only exchange with an unverified server.
 *
 * Reading from TLS has no back-pressure here: a reader that pauses still receives. A protocol with long
 * streams needs its own window; this folder only ends connections that exceed its byte limits.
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
