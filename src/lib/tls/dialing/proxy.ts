/** Which connections to managers go through an HTTP proxy. As with the environment, one setting holds for the whole process. */
import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import type { Duplex } from "node:stream";
import {
  type Bytes,
  type Clock,
  parseNamedAddress,
  plainDuration,
  type SocketAddress,
} from "../../../base/mod.ts";
import type { ProxyStatus } from "../../../model/mod.ts";
import { parseMemberUri } from "../../ca/mod.ts";
import { TlsDialError } from "./dial_error.ts";
import { type LookUp, resolveAddress } from "./look_up.ts";
import { ProxyLogin } from "./proxy_login.ts";
import { parseProxy, type Proxy, type ProxySetting } from "./proxy_setting.ts";
import { ProxyTunnel, type TunnelHistory } from "./proxy_tunnel.ts";

/** What {@linkcode useProxy} needs beside the setting. */
export interface ProxyPorts {
  /** For time-outs. */
  readonly clock: Clock;
  /** Whether an IP address is always dialled directly. */
  readonly isNear: (ip: string) => boolean;
  /** Where a person changes the setting, for messages. By default `HTTPS_PROXY`. */
  readonly origin?: string;
  /** Called before each dial. It may call {@linkcode useProxy} with a newer setting. */
  readonly refresh?: () => void;
}

interface UsedProxy extends ProxyPorts {
  readonly proxy: Proxy;
  readonly login: ProxyLogin;
  /** The addresses of names in `NO_PROXY`. */
  readonly excepted: Set<string>;
  /** By the server's address; the one that was dialled last comes last. */
  readonly histories: Map<string, TunnelHistory>;
}

/** Maximum number of addresses of which something is remembered. */
const MAX_ADDRESSES = 256;
/** Maximum length of an issuer's name in a message. */
const MAX_ISSUER_LENGTH = 100;

let used: UsedProxy | null = null;
let refresh: ProxyPorts["refresh"];

/**
 * Makes all later connections to managers go through this proxy; null: through none.
 *
 * @throws {TypeError} when the setting is not valid; the message has no secret, and the former proxy stays
 */
export function useProxy(setting: ProxySetting | null, ports: ProxyPorts): void {
  refresh = ports.refresh;
  used = setting && {
    ...ports,
    proxy: parseProxy(setting, ports.origin),
    login: new ProxyLogin(ports.clock),
    excepted: new Set(),
    histories: new Map(),
  };
}

/** The proxy of this process, without its password; undefined: it has none. */
export function proxyStatus(): ProxyStatus | undefined {
  refresh?.();
  if (used === null) return undefined;
  const { proxy: { server, user }, login: { refusal }, histories } = used;
  const last = [...histories.values()].at(-1);
  return {
    address: server.address,
    user,
    problem: refusal ?? last?.problem ?? null,
    passwordRefused: refusal !== null,
  };
}

function proxyFor(server: SocketAddress): UsedProxy | null {
  if (used === null || used.proxy.excepts(server) || used.excepted.has(server.address)) return null;
  return isIP(server.host) !== 0 && used.isNear(server.host) ? null : used;
}

/**
 * The options of `tls.connect` that say where it connects.
 *
 * @param onConnected stands for the event `connect`, which the TLS socket lacks behind a proxy
 */
export function wayTo(
  server: SocketAddress,
  onConnected?: () => void,
): { readonly host: string; readonly port: number; readonly socket?: Duplex } {
  refresh?.();
  const [{ host, port, address }, through] = [server, proxyFor(server)];
  if (through === null) return { host, port };
  const { histories } = through;
  const history = histories.get(address) ??
    { way: null, problem: null, lateAtMs: -Infinity, isDirectFalse: false };
  if (!histories.delete(address) && histories.size >= MAX_ADDRESSES) histories.clear();
  histories.set(address, history);
  return { host, port, socket: new ProxyTunnel(server, { ...through, history, onConnected }) };
}

/**
 * What to dial for an address: its IP addresses, or itself if a proxy gets it. Behind one, names often do not resolve.
 *
 * @throws {TlsDialError} `unreachable` when a name has no address
 */
export async function dialTargetsOf(address: string, lookUp?: LookUp): Promise<readonly string[]> {
  refresh?.();
  if (used !== null && proxyFor(parseNamedAddress(address)) !== null) return [address];
  const found = await resolveAddress(address, lookUp);
  if (used !== null && used.excepted.size >= MAX_ADDRESSES) used.excepted.clear();
  for (const one of found) used?.excepted.add(one);
  return found;
}

/** The words for a dial that has run out of time; null if it did not depend on a proxy. */
export function proxySilence(address: string, timeoutMs: number): string | null {
  const history = used?.histories.get(address);
  if (used === null || history === undefined || history.way === "direct") return null;
  const proxy = `the proxy ${used.proxy.server.address}`;
  return history.problem === null
    ? `No response from ${address} through ${proxy} within ${plainDuration(timeoutMs)}`
    : `Cannot talk to ${address}: ${proxy} ${history.problem}`;
}

/**
 * Notes that a server did not behave as an agent, and adds the proxy's part to the error.
 *
 * @param certificate what the server has shown, if the handshake came so far
 */
export function blameProxy(error: TlsDialError, certificate: Bytes | null = null): TlsDialError {
  const { address, code, message, cause } = error;
  const history = used?.histories.get(address);
  if (used === null || !history?.way) return error;
  const issuer = certificate && foreignIssuerOf(certificate);
  if (issuer === null && code !== "protocol" && code !== "closed") return error;
  if (history.way === "direct" && code !== "closed") history.isDirectFalse = true;
  const proxy = `the proxy ${used.proxy.server.address}`;
  const words = history.way === "direct"
    ? `The agent tried a direct connection, because ${proxy} ${history.problem}`
    : issuer === null
    ? `The connection went through ${proxy}`
    : `Its certificate came through ${proxy}, and was issued by "${issuer}". If that proxy ` +
      `intercepts TLS, it needs an exception for ${address} and for *.agent.internal`;
  return new TlsDialError(code, address, `${message.replace(/[^.?]$/, "$&.")} ${words}`, { cause });
}

/** Null if the certificate claims to be an agent's, of whatever cluster. */
function foreignIssuerOf(certificate: Bytes): string | null {
  try {
    const { issuer, subjectAltName } = new X509Certificate(certificate);
    if (parseMemberUri(/URI:([^,]*)/.exec(subjectAltName ?? "")?.[1] ?? "") !== null) return null;
    // A stranger has chosen these characters.
    return issuer.trim().replaceAll("\n", ", ").replace(/[^\p{L}\p{N} =,.*()-]/gu, "?")
      .slice(0, MAX_ISSUER_LENGTH);
  } catch {
    return null;
  }
}
