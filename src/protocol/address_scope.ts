import { Cidr, IpAddress } from "../base/mod.ts";
import {
  metadataPrefixes,
  type MetadataService,
  metadataServices,
} from "./border/cloud_metadata.ts";

/** RFC 1918, RFC 6598, RFC 4193, loopback and link-local addresses. */
const PRIVATE: readonly string[] = [
  ...["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"],
  ...["127.0.0.0/8", "169.254.0.0/16", "::1/128", "fe80::/10"],
];

/** For documentation, benchmarks and protocols, or unassigned (RFC 6890). Labs use them in either part. */
const RESERVED: readonly string[] = [
  ...["192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24", "2001:db8::/32"],
  ...["0.0.0.0/8", "192.0.0.0/24", "198.18.0.0/15", "224.0.0.0/3"],
];

/** A local translator of NAT64 (RFC 8215) can lead to private addresses. */
const NOT_INTERNET: readonly string[] = [
  ...PRIVATE,
  ...["0.0.0.0/8", "192.0.0.0/24", "198.18.0.0/15", "224.0.0.0/3", "64:ff9b:1::/48", "ff00::/8"],
];

let excludedPorts: readonly MetadataService[] | undefined;
let excludedPrefixes: readonly string[] | undefined;

/** The addresses of which `outside:public` leaves out only some TCP ports. */
export function notPublicPorts(): readonly MetadataService[] {
  return excludedPorts ??= metadataServices().blocked.filter(({ tcpPorts }) =>
    tcpPorts !== undefined
  );
}

/**
 * What `outside:public` leaves out on every host. Each prefix costs a rule, so none lies inside another.
 * The list is computed on first use, because parsing IPv6 addresses on load would slow down every command.
 */
export function notPublic(): readonly string[] {
  return excludedPrefixes ??= [
    ...NOT_INTERNET,
    ...without(metadataPrefixes(), NOT_INTERNET.map((one) => Cidr.parse(one)))
      .filter((prefix) =>
        !notPublicPorts().some(({ address }) => prefix.startsWith(`${address}/`))
      ),
  ];
}

function without(prefixes: readonly string[], covering: readonly Cidr[]): readonly string[] {
  return prefixes.filter((text) => {
    const prefix = Cidr.parse(text);
    return !covering.some((one) => one.overlaps(prefix));
  });
}

let parsed: readonly (readonly [Cidr, "private" | "reserved"])[] | undefined;

/** Whether an IP address is of a private network, of the internet, or of neither. */
export function scopeOf(ip: string): "private" | "public" | "reserved" {
  parsed ??= [
    ...PRIVATE.map((prefix) => [Cidr.parse(prefix), "private"] as const),
    ...RESERVED.map((prefix) => [Cidr.parse(prefix), "reserved"] as const),
  ];
  const address = IpAddress.parse(ip);
  return parsed.find(([prefix]) => prefix.contains(address))?.[1] ?? "public";
}
