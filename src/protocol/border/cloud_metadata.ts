/** Where clouds serve an instance's credentials. Every guard takes its addresses from here. */
import { Cidr, IpAddress } from "../../base/mod.ts";

/** One address of a metadata service. */
export interface MetadataService {
  /** Its IP address. */
  readonly address: string;
  /** Absent: all of the address is blocked. */
  readonly tcpPorts?: readonly number[];
}

/** Log entries of the setting `openMetadata` are checked against this list, so never remove an address. */
const SERVICES: readonly MetadataService[] = [
  // AWS, Azure, Google Cloud, Oracle Cloud and most others.
  { address: "169.254.169.254" },
  // AWS: ECS tasks, and EKS Pod Identity.
  { address: "169.254.170.2" },
  { address: "169.254.170.23" },
  // Tencent Cloud.
  { address: "169.254.0.23" },
  // Scaleway.
  { address: "169.254.42.42" },
  // Alibaba Cloud.
  { address: "100.100.100.200" },
  // Azure's WireServer. The same address is Azure's name server, and the source of its health probes.
  { address: "168.63.129.16", tcpPorts: [80, 32526] },
  // Oracle Cloud's earlier address.
  { address: "192.0.0.192" },
  // AWS (instances, and EKS Pod Identity), Google Cloud, Oracle Cloud, Akamai and Scaleway.
  { address: "fd00:ec2::254" },
  { address: "fd00:ec2::23" },
  { address: "fd20:ce::254" },
  { address: "fd00:c1::a9fe:a9fe" },
  { address: "fd00:a9fe:a9fe::1" },
  { address: "fd00:42::42" },
];

/** Clouds keep adding services in these ranges, so guards block them whole. The last is the first behind NAT64. */
const RANGES: readonly string[] = ["169.254.0.0/16", "fd00:ec2::/32", "64:ff9b::a9fe:0/112"];

/** The addresses that the setting `openMetadata` accepts. */
export const METADATA_ADDRESSES: readonly string[] = SERVICES.map(({ address }) => address);

/** The services that the setting `openMetadata` leaves blocked, and those that it opens. Each IPv4 address also has its NAT64 form. */
export function metadataServices(
  opened: readonly string[] = [],
): Readonly<Record<"blocked" | "open", readonly MetadataService[]>> {
  const { blocked = [], open = [] } = Object.groupBy(
    SERVICES,
    ({ address }) => opened.includes(address) ? "open" : "blocked",
  );
  return { blocked: blocked.flatMap(withNat64), open: open.flatMap(withNat64) };
}

let prefixes: readonly string[] | undefined;

/** All metadata addresses as prefixes that do not overlap, for the guards that know neither ports nor the setting. */
export function metadataPrefixes(): readonly string[] {
  const ranges = (): Cidr[] => RANGES.map((one) => Cidr.parse(one));
  return prefixes ??= [
    ...RANGES,
    ...metadataServices().blocked.map(({ address }) => IpAddress.parse(address))
      .filter((address) => !ranges().some((range) => range.contains(address)))
      .map((address) => `${address}/${address.family === 4 ? 32 : 128}`),
  ];
}

/** RFC 6052, section 2.1. */
function withNat64(service: MetadataService): readonly MetadataService[] {
  const { family, value } = IpAddress.parse(service.address);
  if (family === 6) return [service];
  return [service, { ...service, address: `${Cidr.parse("64:ff9b::/96").at(value)}` }];
}
