import { SO_RCVBUF, SO_RCVBUFFORCE, SO_SNDBUF, SO_SNDBUFFORCE, SOL_SOCKET } from "../constants.ts";
import { check, isErrno } from "../errors.ts";
import { libc } from "../libc.ts";
import { hasCapability } from "../processes/capabilities.ts";

/** Shared by all calls of `setsockopt`, which are synchronous. */
const optionValue = new Int32Array(1);

/** `setsockopt(2)` with an int. @throws {SyscallError} */
export function setSocketOption(
  fd: number,
  level: number,
  option: number,
  value: number,
  name: string,
): void {
  optionValue[0] = value;
  check(
    libc.setsockopt(fd, level, option, optionValue, optionValue.byteLength),
    "setsockopt",
    name,
  );
}

const BUFFERS = {
  receive: { forced: SO_RCVBUFFORCE, capped: SO_RCVBUF, name: "SO_RCVBUF" },
  send: { forced: SO_SNDBUFFORCE, capped: SO_SNDBUF, name: "SO_SNDBUF" },
} as const;

/**
 * Sets the size of a buffer. Root of a user namespace gets at most `net.core.rmem_max` or `wmem_max`.
 *
 * @throws {SyscallError} `EPERM` without CAP_NET_ADMIN
 */
export function setBufferSize(fd: number, buffer: keyof typeof BUFFERS, bytes: number): void {
  const { forced, capped, name } = BUFFERS[buffer];
  try {
    setSocketOption(fd, SOL_SOCKET, forced, bytes, `${name}FORCE`);
  } catch (error) {
    if (!isErrno(error, "EPERM") || !hasCapability("CAP_NET_ADMIN")) throw error;
    setSocketOption(fd, SOL_SOCKET, capped, bytes, name);
  }
}
