import {
  assert,
  type Bytes,
  encodeBase32,
  encodeUtf8,
  type Id,
  IpAddress,
} from "../../../base/mod.ts";
import type {
  LocalEndpoint,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
} from "../../../model/mod.ts";

/** Types of records by their names. */
export const TYPES = {
  A: 1,
  SOA: 6,
  PTR: 12,
  TXT: 16,
  AAAA: 28,
  OPT: 41,
  DS: 43,
  ANY: 255,
} as const;

/** A query as `dig` sends it. */
export function makeQuery(
  name: string,
  type: keyof typeof TYPES = "A",
  payloadBytes: number | null = null,
): Bytes {
  const labels = name === "" ? [] : name.split(".");
  return Uint8Array.of(
    ...[0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, payloadBytes === null ? 0 : 1],
    ...labels.flatMap((label) => [label.length, ...encodeUtf8(label)]),
    ...[0, 0, TYPES[type], 0, 1],
    ...(payloadBytes === null
      ? []
      : [0, 0, TYPES.OPT, payloadBytes >> 8, payloadBytes & 255, 0, 0, 0, 0, 0, 0]),
  );
}

const CODES = ["NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED"];

/** What a reply says, in one line: `NOERROR A 10.64.0.2`. It fails when the message has a fault. */
export function describeReply(reply: Bytes | null): string {
  if (reply === null) return "nothing";
  const view = new DataView(reply.buffer, reply.byteOffset, reply.length);
  assert(view.getUint16(0) === 0x1234, "the reply has the id of the query");
  assert((view.getUint16(2) & 0x8180) === 0x8180, "it is a reply, and recursion was possible");
  const words = [CODES[view.getUint16(2) & 15] ?? "?"];
  if ((view.getUint16(2) & 0x0200) !== 0) words.push("truncated");
  let at = readName(reply, 12).end + 4;
  for (let left = view.getUint16(6) + view.getUint16(8) + view.getUint16(10); left > 0; left--) {
    const start = readName(reply, at).end;
    const type = view.getUint16(start);
    const length = view.getUint16(start + 8);
    const data = reply.subarray(start + 10, start + 10 + length);
    assert(data.length === length, "the record is whole");
    if (type === TYPES.A) words.push(`A ${data.join(".")}`);
    if (type === TYPES.AAAA) words.push(`AAAA ${IpAddress.fromBytes(data)}`);
    if (type === TYPES.PTR) words.push(`PTR ${readName(reply, start + 10).name}`);
    if (type === TYPES.SOA) words.push("SOA");
    at = start + 10 + length;
  }
  assert(at === reply.length, "nothing follows the last record");
  return words.join(" ");
}

function readName(message: Bytes, start: number): { name: string; end: number } {
  const labels: string[] = [];
  let at = start;
  for (let length = message[at] ?? 0; length > 0; length = message[at] ?? 0) {
    if (length >= 0xc0) return { name: "(the question's)", end: at + 2 };
    labels.push(String.fromCharCode(...message.subarray(at + 1, at + 1 + length)));
    at += 1 + length;
  }
  return { name: labels.join("."), end: at + 1 };
}

/** An id that ends in a number. */
export function idOf(number: number): Id {
  const bytes = new Uint8Array(16);
  new DataView(bytes.buffer).setUint32(0, number);
  return encodeBase32(bytes);
}

/** An endpoint of the network 10.64.`network`.0/24. Its id is `network` × 1000 + `last`. */
export function endpointOf(
  network: number,
  last: number,
  name: string | null,
  aliases: readonly string[] = [],
): ProjectedEndpoint {
  return {
    id: idOf(network * 1000 + last),
    name,
    aliases,
    ports: [],
    ip: `10.64.${network}.${last}`,
    mac: "02:00:00:00:00:02",
    nodeId: idOf(1),
    vtepAddress: "192.0.2.1",
  };
}

/** The endpoint 10.64.`network`.`last` as one of this host, in the namespace `workload`. */
export function localOf(workload: string, network: number, last: number): LocalEndpoint {
  return {
    endpointId: idOf(network * 1000 + last),
    networkId: idOf(network),
    target: { kind: "path", path: `/run/netns/${workload}` },
    interfaceName: "eth0",
  };
}

/** A network 10.64.`number`.0/24. */
export function networkOf(
  number: number,
  name: string,
  endpoints: readonly ProjectedEndpoint[],
  internal = false,
): ProjectedNetwork {
  return {
    id: idOf(number),
    name,
    vni: 4096 + number,
    subnet: `10.64.${number}.0/24`,
    mtuBytes: 1450,
    port: 19_999,
    unguardedNodes: [],
    internal,
    encryption: null,
    endpoints,
  };
}

/** What a host knows that is on these networks. */
export function projectionOf(...networks: readonly ProjectedNetwork[]): Projection {
  return {
    v: 2,
    clusterId: idOf(1),
    incarnation: idOf(1),
    generation: 0,
    node: { id: idOf(1), index: 1, vtepAddress: "192.0.2.1", bootKey: null },
    networks,
    ingress: [],
    ingressHosts: [],
    retained: [],
    installed: [],
    addressPool: "10.64.0.0/11",
    plainVxlanPort: 19999,
    goneUpTo: 0,
    digest: "",
  };
}
