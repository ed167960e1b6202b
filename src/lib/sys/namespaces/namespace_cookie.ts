import { AF_UNIX, SO_NETNS_COOKIE, SOCK_CLOEXEC, SOCK_STREAM, SOL_SOCKET } from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { check, isErrno } from "../errors.ts";
import { libc, pinnedBytes } from "../libc.ts";
import { inNamespace, type NetworkNamespace } from "./namespace.ts";

/**
 * The kernel's number of a network namespace, unique until the next boot (`SO_NETNS_COOKIE`, Linux 5.14). The
 * inode is not: a new namespace may get it as soon as the old one is gone.
 *
 * @returns null when the kernel is older
 * @throws {SyscallError}
 */
export function namespaceCookie(namespace: NetworkNamespace): bigint | null {
  const socket = inNamespace(
    namespace,
    () => check(libc.socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), "socket"),
  );
  try {
    const value = pinnedBytes(8);
    const length = pinnedBytes(4);
    new Uint32Array(length.buffer)[0] = value.length;
    const result = libc.getsockopt(socket, SOL_SOCKET, SO_NETNS_COOKIE, value, length);
    check(result, "getsockopt", "SO_NETNS_COOKIE");
    return new DataView(value.buffer).getBigUint64(0, true);
  } catch (error) {
    if (isErrno(error, "ENOPROTOOPT")) return null;
    throw error;
  } finally {
    closeDescriptor(socket);
  }
}
