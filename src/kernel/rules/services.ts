/**
 * Maps from two groups, a protocol and a port to the rule that allows them. All are hash tables, so their size costs a
 * packet nothing. A range of ports is cut into aligned blocks. Each size of block has a map, which is asked with the masked port.
 */
import { IPPROTO, packetField } from "../../lib/netlink/mod.ts";
import type { NftField, NftKey, NftType } from "../../lib/netlink/mod.ts";
import type { PortRange, ProjectedRule } from "../../model/mod.ts";

/** One of the maps. */
export interface ServiceMap {
  readonly name: string;
  /** What its key has after the two groups. */
  readonly key: readonly NftType[];
  /** Only if the key has a port: the number of ports in a block. */
  readonly blockSize?: number;
}

const PORT_BLOCKS = [1, 16, 256, 4096].map((blockSize) => ({
  name: blockSize === 1 ? "ports" : `ports_by_${blockSize}`,
  key: ["inet_proto", "inet_service"] as const,
  blockSize,
}));
const PROTOCOLS: ServiceMap = { name: "protocols", key: ["inet_proto"] };
const EVERYTHING: ServiceMap = { name: "everything", key: [] };

/** The narrowest first. Of several rules that allow a connection, the first that is found counts it. */
export const SERVICE_MAPS: readonly ServiceMap[] = [...PORT_BLOCKS, PROTOCOLS, EVERYTHING];

/** What a rule allows in one map. */
export interface AllowedService {
  readonly map: ServiceMap;
  /** The values for `map.key`. */
  readonly values: NftKey;
}

/** All that a rule allows between its two ends. */
export function servicesOf(
  { protocol, ports }: Pick<ProjectedRule, "protocol" | "ports">,
): readonly AllowedService[] {
  if (protocol === "any") return [{ map: EVERYTHING, values: [] }];
  if (protocol === "icmp") {
    return [IPPROTO.icmp, IPPROTO.icmpv6].map((number) => ({ map: PROTOCOLS, values: [number] }));
  }
  if (ports.length === 0) return [{ map: PROTOCOLS, values: [IPPROTO[protocol]] }];
  return ports.flatMap((range) => cutIntoBlocks(IPPROTO[protocol], range));
}

/** The fields with which a map is asked, after those of the two ends. */
export function serviceFieldsOf(
  { key, blockSize = 1 }: ServiceMap,
  port: NftField,
): readonly NftField[] {
  const block = blockSize === 1 ? port : { ...port, mask: 0x10000 - blockSize };
  return [packetField.ctProtocol, block].slice(0, key.length);
}

function cutIntoBlocks(protocol: number, { first, last }: PortRange): readonly AllowedService[] {
  const blocks: AllowedService[] = [];
  for (let port = first; port <= last;) {
    const map = PORT_BLOCKS.findLast(({ blockSize }) =>
      port % blockSize === 0 && port + blockSize - 1 <= last
    );
    if (map === undefined) break;
    blocks.push({ map, values: [protocol, port] });
    port += map.blockSize;
  }
  return blocks;
}
