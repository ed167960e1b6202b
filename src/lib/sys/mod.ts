/**
 * The low-level interface to the machine: system calls through FFI, netlink sockets, network namespaces, processes,
 * crash-safe files, and the real clock, random source and log. Start with `libc.ts`.
 *
 * Guarantees:
 * - Every failed system call throws a {@linkcode SyscallError} that names the call, the object and the errno.
 * - The caller closes what it opens here. Child processes do not inherit it (`FD_CLOEXEC`), and closing it leaves
 *   nothing in the event loop.
 * - Only synchronous code enters a namespace, and it always switches back, because a thread started in between would
 *   stay there.
 *
 * ```ts
 * import { createNamedNamespace, deleteNamedNamespace, openNetlinkSocket } from "./mod.ts";
 *
 * const sandbox = createNamedNamespace("agent-shop");
 * const socket = openNetlinkSocket({ family: "route", namespace: sandbox });
 * socket.close();
 * sandbox.close();
 * deleteNamedNamespace("agent-shop");
 * ```
 *
 * @module
 */
export { systemClock, utcOffsetMinutes } from "./clock.ts";
export { becomeCommand, becomeProgram, type CommandOptions } from "./processes/command.ts";
export { ignoreHangups, onStopSignal } from "./processes/signals.ts";
export { type AnyErrnoName, SyscallError } from "./errors.ts";
export {
  type FileLock,
  fsyncDirectory,
  type LockAnswer,
  lockFile,
  onFileSynced,
  writeFileDurably,
} from "./file.ts";
export {
  descriptorUse,
  forbidCoreDumps,
  freeBytes,
  raiseOpenFileLimit,
} from "./processes/resources.ts";
export {
  captureSent,
  type FrameChannel,
  type FrameFilter,
  type FrameListener,
} from "./sockets/frame_socket.ts";
export {
  connectTcp,
  type DatagramChannel,
  type DatagramListener,
  listenTcp,
  type LocalAddress,
} from "./sockets/inet_socket.ts";
export { holdPort, type PortSocket, type PortToHold } from "./sockets/port_socket.ts";
export { ClientSocket, type ClientTarget } from "./sockets/client_socket.ts";
export { readUntrustedFile, type UntrustedFile } from "./untrusted_file.ts";
export { RawSender } from "./sockets/raw_sender.ts";
export { LoopbackSender } from "./sockets/loopback_sender.ts";
export type {
  SendingInterface,
  SentFramesChannel,
  SentFramesListener,
} from "./sockets/sent_frames.ts";
export { usualAddressTo } from "./sockets/own_address.ts";
export type {
  SharedPort,
  SharedPortChannel,
  SharedPortListener,
} from "./sockets/raw_udp_socket.ts";
export type { EspListener, EspSelector } from "./sockets/esp_socket.ts";
export type { TappedPort } from "./sockets/udp_tap.ts";
export type { LogFiles } from "./log_rotation.ts";
export { createLogger, type LoggerOptions, writeToStderr } from "./logger.ts";
export {
  oomKillCount,
  type OwnHeap,
  ownHeap,
  preferForOomKill,
  returnFreeMemory,
} from "./processes/memory.ts";
export {
  createNamedNamespace,
  deleteNamedNamespace,
  identifyNamedNamespace,
  listNamedNamespaces,
  namedNamespacePath,
} from "./namespaces/named_namespace.ts";
export {
  createNamespace,
  inNamespace,
  NetworkNamespace,
  openCurrentNamespace,
  openNamespace,
  openNamespaceOfPid,
  readSysctls,
  sameNamespace,
  writeSysctl,
} from "./namespaces/namespace.ts";
export { notifyServiceManager } from "./processes/notify.ts";
export {
  type NetlinkFamily,
  NetlinkSocket,
  type NetlinkSocketOptions,
  openNetlinkSocket,
} from "./sockets/netlink_socket.ts";
export type { NotificationListener, SubscriptionOptions } from "./sockets/notification_socket.ts";
export { PacketSocket } from "./sockets/packet_socket.ts";
export { type Capability, hasCapability, privilegeProblem } from "./processes/capabilities.ts";
export {
  bootId,
  hostname,
  identifyProcess,
  isRoot,
  isRunning,
  needingRoot,
  pidsInNamespace,
  type ProcessIdentity,
  uptimeMs,
} from "./processes/process.ts";
export { onProcessor, processors } from "./processes/processors.ts";
export { seedTlsEarly, systemRandom } from "./random.ts";
export { namespaceCookie } from "./namespaces/namespace_cookie.ts";
export {
  identifyResolvConf,
  RESOLV_CONF,
  RESOLV_CONF_DIRECTORY,
  restoreResolvConfs,
  useResolvConf,
} from "./namespaces/resolv_conf.ts";
export { limitSegments } from "./sockets/segment_size.ts";
export { BlockingUnixStream } from "./sockets/unix_stream.ts";
export { type DirectoryWatch, Watcher } from "./watcher.ts";
