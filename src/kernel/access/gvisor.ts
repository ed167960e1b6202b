import type { Host, Namespace } from "./host.ts";

/** The names of gVisor's sandbox process. `runsc` starts it as `/proc/self/exe`. */
const SANDBOX_COMMAND = /^(exe$|runsc|gvisor)/;
/** A line of `/proc/net/packet` for a raw socket that gets all frames of one interface. The last column is its inode. */
const RAW_SOCKET = /^\S+ +\d+ +3 +0003 +[1-9]\d* .* (\d+) *$/gm;

/** Whether gVisor reads the frames of a namespace. Only a namespace with a packet socket costs a search for its process. */
export function hasGvisor(
  host: Pick<Host, "readNetFile" | "processesWithSocket">,
  namespace: Namespace,
): boolean {
  const sockets = [...(host.readNetFile(namespace, "packet") ?? "").matchAll(RAW_SOCKET)];
  // The newest socket comes last, and may be that of tcpdump.
  const inode = sockets[0]?.[1];
  return inode !== undefined &&
    host.processesWithSocket(Number(inode)).some(({ command }) => SANDBOX_COMMAND.test(command));
}
