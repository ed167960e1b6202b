import { IpAddress } from "../../../base/mod.ts";

/** What a host's `resolv.conf` says. */
export interface ResolverSettings {
  /** IP addresses, in the order of preference; at least one. */
  readonly servers: readonly string[];
  /** Domains that are tried for short names, in lower case. */
  readonly search: readonly string[];
  /** `edns0`, `timeout:2`, … */
  readonly options: readonly string[];
}

/** The server that the C library asks when the file names none, or the unspecified address. */
const LOCAL_SERVERS: ReadonlyMap<string, string> = new Map([["0.0.0.0", "127.0.0.1"], [
  "::",
  "::1",
]]);

/** Reads the file as glibc does (resolv.conf(5)). Without a search list, the domain of the host's name is searched. */
export function parseResolvConf(text: string, hostName: string): ResolverSettings {
  const servers: string[] = [];
  const options: string[] = [];
  let search = [hostName.split(".").slice(1).join(".")];
  for (const line of text.split("\n")) {
    const [keyword, ...values] = line.replace(/[#;].*/, "").trim().split(/\s+/);
    const [first] = values;
    if (first === undefined) continue;
    if (keyword === "nameserver" && isAddress(first)) {
      servers.push(LOCAL_SERVERS.get(first) ?? first);
    }
    // The last of these lines counts.
    if (keyword === "search") search = values;
    if (keyword === "domain") search = [first];
    if (keyword === "options") options.push(...values);
  }
  return {
    servers: servers.length > 0 ? servers : ["127.0.0.1"],
    search: search.map((domain) => domain.toLowerCase().replace(/\.$/, "")).filter(Boolean),
    options,
  };
}

/** The option `ndots`; null if it is not set. The last one counts. */
export function ndotsOf({ options }: Pick<ResolverSettings, "options">): number | null {
  const option = options.findLast((one) => one.startsWith("ndots:"));
  return option === undefined ? null : Number(option.slice("ndots:".length));
}

function isAddress(text: string): boolean {
  try {
    withoutZone(text);
    return true;
  } catch {
    return false;
  }
}

/** A link-local address of IPv6 has a zone, `fe80::1%eth0`, which can be written in two ways. */
export function withoutZone(address: string): IpAddress {
  return IpAddress.parse(address.replace(/%.*/, ""));
}
