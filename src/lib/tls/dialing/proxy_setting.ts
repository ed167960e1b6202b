import { Cidr, IpAddress, type SocketAddress, socketAddress } from "../../../base/mod.ts";
import { isIP } from "node:net";

/** The values of `HTTPS_PROXY` and `NO_PROXY`. */
export interface ProxySetting {
  /** `http://user:password@proxy.example.com:3128`. It may hold a secret. */
  readonly url: string;
  /** Names, domains, addresses and prefixes, between commas or spaces; `*`: all. */
  readonly exceptions: string;
}

/** An HTTP proxy. */
export interface Proxy {
  readonly server: SocketAddress;
  /** Where a person changes the setting. */
  readonly origin: string;
  readonly user: string | null;
  /** The value of `Proxy-Authorization` (RFC 7617); null: it has no user. */
  readonly authorization: string | null;
  /** Whether `NO_PROXY` names this server. */
  excepts(server: SocketAddress): boolean;
}

/** @throws {TypeError} with words that quote nothing of the URL */
export function parseProxy(
  { url: given, exceptions }: ProxySetting,
  origin = "HTTPS_PROXY",
): Proxy {
  // A user of Windows is `DOMAIN\user`, and a URL takes that backslash for a slash.
  const text = given.replaceAll("\\", "%5C");
  const url = URL.parse(text.includes("://") ? text : `http://${text}`);
  if (url?.protocol !== "http:" || url.pathname !== "/" || url.search + url.hash !== "") {
    throw new TypeError(
      "HTTPS_PROXY is not http://[USER:PASSWORD@]HOST[:PORT], with %-codes for / ? # in a password",
    );
  }
  // The URL has each byte beyond ASCII as a code, and `btoa` takes a character for a byte.
  const credentials = `${url.username}:${url.password}`
    .replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
  const entries = exceptions.toLowerCase().split(/[\s,]+/).filter((entry) => entry !== "");
  return {
    server: socketAddress(url.hostname.replace(/^\[|\]$/g, ""), Number(url.port || 80)),
    origin,
    // A user without a password is often a token.
    user: url.password === "" ? null : url.username.replace(/%5C/gi, "\\").replaceAll("%40", "@"),
    authorization: url.username === "" ? null : `Basic ${btoa(credentials)}`,
    excepts: (server) => entries.some((entry) => matches(entry, server)),
  };
}

function matches(entry: string, { host, port }: SocketAddress): boolean {
  if (entry === "*") return true;
  const [, bracketed, plain, given = port] = /^(?:\[(.*)\]|([^:]*))(?::(\d+))?$/.exec(entry) ?? [];
  const named = bracketed ?? plain ?? entry;
  if (Number(given) !== port) return false;
  if (isIP(host) !== 0) return covers(named, IpAddress.parse(host));
  return `.${host.replace(/\.$/, "")}`.endsWith(`.${named.replace(/^\*?\.|\.$/g, "")}`);
}

function covers(entry: string, address: IpAddress): boolean {
  const [first = "", length] = entry.split("/");
  try {
    const named = IpAddress.parse(first);
    return length === undefined
      ? named.equals(address)
      : Cidr.containing(named, Number(length)).contains(address);
  } catch {
    // A name, or an entry that only other programs understand.
    return false;
  }
}
