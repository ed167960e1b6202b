/** Which connections to managers go through an HTTP proxy. As with the environment, one setting holds for the whole process. */
import { isIP } from "node:net";
import type { Duplex } from "node:stream";
import { type Clock, parseNamedAddress, type SocketAddress } from "../../../base/mod.ts";
import { type LookUp, resolveAddress } from "./look_up.ts";
import { parseProxy, type Proxy, type ProxySetting } from "./proxy_setting.ts";
import { ProxyTunnel } from "./proxy_tunnel.ts";

/** What {@linkcode useProxy} needs beside the setting. */
export interface ProxyPorts {
  /** For time-outs. */
  readonly clock: Clock;
  /** Whether an IP address is always dialled directly. */
  readonly isNear: (ip: string) => boolean;
}

/** Maximum number of addresses that are remembered as those of excepted names. */
const MAX_EXCEPTED = 256;

let used: (ProxyPorts & { readonly proxy: Proxy; readonly excepted: Set<string> }) | null = null;

/**
 * Makes all later connections to managers go through this proxy; null: through none.
 *
 * @throws {TypeError} when the setting is not valid; the message has no secret
 */
export function useProxy(setting: ProxySetting | null, ports: ProxyPorts): void {
  used = setting && { ...ports, proxy: parseProxy(setting), excepted: new Set() };
}

/** The proxy through which a server is dialled; null: none. */
export function proxyFor(server: SocketAddress): Proxy | null {
  if (used === null || used.proxy.excepts(server) || used.excepted.has(server.address)) return null;
  return isIP(server.host) !== 0 && used.isNear(server.host) ? null : used.proxy;
}

/** The options of `tls.connect` that say where it connects. */
export function wayTo(
  server: SocketAddress,
): { readonly host: string; readonly port: number; readonly socket?: Duplex } {
  const [{ host, port }, proxy] = [server, proxyFor(server)];
  if (proxy === null || used === null) return { host, port };
  return { host, port, socket: new ProxyTunnel(server, proxy, used.clock) };
}

/**
 * What to dial for an address: its IP addresses, or itself if a proxy gets it. Behind one, names often do not resolve.
 *
 * @throws {TlsDialError} `unreachable` when a name has no address
 */
export async function dialTargetsOf(address: string, lookUp?: LookUp): Promise<readonly string[]> {
  if (used !== null && proxyFor(parseNamedAddress(address)) !== null) return [address];
  const found = await resolveAddress(address, lookUp);
  if (used !== null && used.excepted.size >= MAX_EXCEPTED) used.excepted.clear();
  for (const one of found) used?.excepted.add(one);
  return found;
}
