/** How people write the place of a node: the name of its site, and its public addresses. */
import {
  Cidr,
  IpAddress,
  parseNamedAddress,
  quote,
  type SocketAddress,
  socketAddress,
} from "../base/mod.ts";

/** Maximum number of public addresses of a node. */
export const MAX_PUBLIC_ADDRESSES = 4;

/** Maximum length of the name of a site. */
export const MAX_SITE_NAME = 63;

/** Addresses that are unspecified, loopback, link-local, multicast or reserved (RFC 6890). */
const NEVER_PUBLIC = [
  "0.0.0.0/8",
  "127.0.0.0/8",
  "169.254.0.0/16",
  "224.0.0.0/3",
  "::/127",
  "::ffff:0:0/96",
  "fe80::/10",
  "ff00::/8",
];

const SITE_NAME = /^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/;

/** The name of a site. @throws {SyntaxError} when the text cannot be one */
export function parseSiteName(text: string): string {
  if (isSiteName(text)) return text;
  throw new SyntaxError(
    `${quote(text)} is not a valid site name. ` +
      `Use up to ${MAX_SITE_NAME} lowercase letters and digits, optionally separated by hyphens`,
  );
}

/** Whether a site can have this name. */
export function isSiteName(text: string): boolean {
  return SITE_NAME.test(text) && text.length <= MAX_SITE_NAME;
}

/**
 * Reads an IP address or a host name with a port, which a default can replace. `host` of the result may be a name.
 *
 * @throws {SyntaxError} when the text is neither
 */
export function parsePublicAddress(text: string, defaultPort?: number): SocketAddress {
  try {
    const { host, port } = parseNamedAddress(text, defaultPort);
    return socketAddress(host.replace(/\.$/, ""), port);
  } catch (cause) {
    throw new SyntaxError(
      `${quote(text)} is not an address or a name, such as 192.0.2.1 or manager.example.com:7443`,
      { cause },
    );
  }
}

/** Whether a different host could reach this IP address. */
export function isPublicCandidate(ip: string): boolean {
  return !NEVER_PUBLIC.some((prefix) => Cidr.parse(prefix).contains(IpAddress.parse(ip)));
}

/** The name for a site that has only this host: the first label of its hostname, with a number if that is taken. */
export function ownSiteName(hostname: string, taken: readonly string[]): string {
  const [label = ""] = hostname.toLowerCase().split(".");
  // Leaves room for the number.
  const words = label.slice(0, MAX_SITE_NAME - 6).match(/[a-z0-9]+/g) ?? ["site"];
  for (let number = 1;; number++) {
    const name = [...words, ...(number > 1 ? [number] : [])].join("-");
    if (!taken.includes(name)) return name;
  }
}
