/** The packets that probes send from a workload's namespace. */
import {
  type Bytes,
  concatBytes,
  equalBytes,
  internetChecksum,
  IpAddress,
  pause,
} from "../../../base/mod.ts";
import {
  ClientSocket,
  type ClientTarget,
  type NetworkNamespace,
  systemClock,
  systemRandom,
} from "../../../lib/sys/mod.ts";
import { DNS_PORT } from "../../../protocol/mod.ts";
import { decodeAddresses, encodeQuery, TYPE_A } from "../../names/mod.ts";

/** How often the socket is read. */
const READ_MS = 50;
/** Number of reads after which the request is sent again. */
const READS_PER_REQUEST = 20;
/** Maximum number of packets taken in one read. A raw socket also receives the workload's own pings. */
const MAX_BATCH = 256;
/** Maximum number of times that a request is sent. */
const MAX_REQUESTS = 5;
/** RFC 792. */
const ICMP = { echoReply: 0, echoRequest: 8 } as const;

/** @throws unless the server returns an address for the name */
export async function resolve(
  namespace: NetworkNamespace,
  name: string,
  server: string,
  signal: AbortSignal,
): Promise<void> {
  const query = encodeQuery(name, TYPE_A, systemRandom);
  const reply = await exchange(namespace, {
    target: { protocol: "udp", address: IpAddress.parse(server), port: DNS_PORT },
    request: query,
    isReply: (packet) => equalBytes(packet.subarray(0, 2), query.subarray(0, 2)),
    signal,
  });
  if (decodeAddresses(reply).length === 0) throw new Error(`${server} has no address for ${name}`);
}

/** @throws unless the IPv4 address answers an echo request */
export async function ping(
  namespace: NetworkNamespace,
  address: string,
  signal: AbortSignal,
): Promise<void> {
  // The identifier, the sequence number and the data, which the reply repeats.
  const echoed = systemRandom.bytes(12);
  const request = concatBytes(Uint8Array.of(ICMP.echoRequest, 0, 0, 0), echoed);
  new DataView(request.buffer).setUint16(2, internetChecksum([request]));
  await exchange(namespace, {
    target: { protocol: "icmp", address: IpAddress.parse(address), port: 0 },
    request,
    isReply: (packet) =>
      packet.at(-request.length) === ICMP.echoReply &&
      equalBytes(packet.subarray(-echoed.length), echoed),
    signal,
  });
}

interface Exchange {
  readonly target: ClientTarget;
  readonly request: Bytes;
  readonly isReply: (packet: Bytes) => boolean;
  readonly signal: AbortSignal;
}

async function exchange(
  namespace: NetworkNamespace,
  { target, request, isReply, signal }: Exchange,
): Promise<Bytes> {
  using socket = new ClientSocket(namespace, target);
  for (let reads = 0; reads < MAX_REQUESTS * READS_PER_REQUEST && !signal.aborted; reads++) {
    if (reads % READS_PER_REQUEST === 0) socket.send(request);
    await pause(systemClock, READ_MS, signal);
    for (let taken = 0; taken < MAX_BATCH; taken++) {
      const packet = socket.receive();
      if (packet === null) break;
      if (isReply(packet)) return packet;
    }
  }
  throw new Error(`no reply from ${target.address}`);
}
