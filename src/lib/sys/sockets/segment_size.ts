import {
  AF_INET,
  AF_INET6,
  IPPROTO_TCP,
  SO_ACCEPTCONN,
  SOL_SOCKET,
  TCP_MAXSEG,
} from "../constants.ts";
import { libc } from "../libc.ts";
import { setSocketOption } from "./socket_options.ts";

/**
 * Limits the segments of all later connections to a TCP port of this process, in both directions: the listener
 * announces the limit to its clients. The runtime does not tell the descriptor of a listener, so it is searched.
 *
 * @throws when this process does not listen on the port
 */
export function limitSegments(port: number, maxSegmentBytes: number): void {
  const listeners = [...Deno.readDirSync("/proc/self/fd")].map(({ name }) => Number(name))
    .filter((fd) => listeningPort(fd) === port);
  if (listeners.length === 0) throw new Error(`This process does not listen on TCP port ${port}`);
  for (const fd of listeners) {
    setSocketOption(fd, IPPROTO_TCP, TCP_MAXSEG, maxSegmentBytes, "TCP_MAXSEG");
  }
}

/** Null unless the descriptor is a listening socket of IPv4 or IPv6. */
function listeningPort(fd: number): number | null {
  const lengthOf = ({ length }: Uint8Array): Uint8Array<ArrayBuffer> =>
    new Uint8Array(Uint32Array.of(length).buffer);
  const [accepts, address] = [new Uint8Array(4), new Uint8Array(28)];
  if (libc.getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, accepts, lengthOf(accepts)) < 0) return null;
  if (accepts[0] !== 1 || libc.getsockname(fd, address, lengthOf(address)) < 0) return null;
  const view = new DataView(address.buffer);
  const family = view.getUint16(0, true);
  return family === AF_INET || family === AF_INET6 ? view.getUint16(2) : null;
}
