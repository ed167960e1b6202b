import { encodeUtf8 } from "../../../base/mod.ts";
import { AF_UNIX, MSG_NOSIGNAL, SOCK_CLOEXEC, SOCK_DGRAM } from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { check } from "../errors.ts";
import { cString, ffiBytes, libc } from "../libc.ts";

/** Length of `sun_path` in struct sockaddr_un. */
const SUN_PATH_BYTES = 108;

/**
 * Reports the state of this process to the service manager that started it, by the protocol of sd_notify(3):
 * one datagram to the socket in `NOTIFY_SOCKET`. Does nothing without that variable.
 *
 * @param socket the value of `NOTIFY_SOCKET`; a leading `@` means the abstract namespace
 * @param state `READY=1`, `STATUS=…`, one per line
 * @throws {SyscallError} when no process listens on the socket
 */
export function notifyServiceManager(socket: string | undefined, state: string): void {
  if (socket === undefined || !/^[/@]/.test(socket)) return;
  const name = cString(socket).subarray(0, -1);
  if (name.length >= SUN_PATH_BYTES) return;
  if (socket.startsWith("@")) name[0] = 0;
  // The length of the address ends an abstract name; a path gets a terminating zero.
  const address = new Uint8Array(2 + name.length + (socket.startsWith("@") ? 0 : 1));
  new DataView(address.buffer).setUint16(0, AF_UNIX, true);
  address.set(name, 2);
  const fd = check(libc.socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0), "socket", "unix");
  try {
    check(libc.connect(fd, address, address.length), "connect", socket);
    const bytes = ffiBytes(encodeUtf8(state));
    check(libc.send(fd, bytes, BigInt(bytes.length), MSG_NOSIGNAL), "send", socket);
  } finally {
    closeDescriptor(fd);
  }
}
