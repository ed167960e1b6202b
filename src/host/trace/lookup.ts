/** Resolves the target's name by the source's own files, and from its namespace. */
import {
  type Bytes,
  type Clock,
  equalBytes,
  type IpAddress,
  messageOf,
  pause,
  type Random,
  truncate,
} from "../../base/mod.ts";
import {
  ClientSocket,
  identifyProcess,
  type NetworkNamespace,
  pidsInNamespace,
  readUntrustedFile,
  SyscallError,
  type UntrustedFile,
} from "../../lib/sys/mod.ts";
import type { NameLookup } from "../../model/mod.ts";
import { DNS_PORT } from "../../protocol/mod.ts";
import { TRACE_LIMITS } from "../../protocol/trace/mod.ts";
import { own } from "../machine/mod.ts";
import { resolveName, type ResolverFiles } from "../names/mod.ts";
import type { WatchedPlace } from "./watched_place.ts";

/** How often a socket is read. */
const LOOK_MS = 5;
/** Number of looks after which a query is sent again. */
const LOOKS_PER_QUERY = 50;
/** Maximum number of processes whose files are tried. The first one of a pod has none. */
const MAX_PROCESSES = 4;

/** Never rejects. The place must stay open until it has resolved. */
export async function lookUp(
  name: string,
  source: WatchedPlace,
  { clock, random, sendsNoQuery }: {
    readonly clock: Clock;
    readonly random: Random;
    readonly sendsNoQuery: boolean;
  },
): Promise<NameLookup> {
  const endMs = clock.monotonicMs() + TRACE_LIMITS.lookupMs;
  const checkTime = (): void => {
    if (clock.monotonicMs() > endMs) {
      throw new Error(`it timed out after ${TRACE_LIMITS.lookupMs} ms`);
    }
  };
  const ask = async (address: IpAddress, query: Bytes, waitMs: number) => {
    try {
      using socket = new ClientSocket(own(source.namespace), {
        protocol: "udp",
        address,
        port: DNS_PORT,
      });
      const untilMs = clock.monotonicMs() + waitMs;
      for (let look = 0; clock.monotonicMs() < untilMs; look++) {
        checkTime();
        if (look % LOOKS_PER_QUERY === 0) socket.send(query);
        await pause(clock, LOOK_MS);
        const reply = socket.receive();
        if (reply !== null && equalBytes(reply.subarray(0, 2), query.subarray(0, 2))) return reply;
      }
      return "silent";
    } catch (error) {
      if (error instanceof SyscallError) return "refused";
      throw error;
    }
  };
  try {
    const files = await readFiles(source, checkTime);
    const found = await resolveName(name, sendsNoQuery ? { ...files, resolvConf: null } : files, {
      random,
      ask,
    });
    if (found.by === "dns" && files.isDenied) return { by: "permission" };
    return "addresses" in found
      ? { ...found, addresses: found.addresses.slice(0, TRACE_LIMITS.addresses) }
      : found;
  } catch (error) {
    return { by: "nothing", problem: truncate(messageOf(error), TRACE_LIMITS.characters - 1) };
  }
}

async function readFiles(
  { namespace, place: { location } }: WatchedPlace,
  checkTime: () => void,
): Promise<ResolverFiles & { readonly isDenied?: boolean }> {
  const pids = oldestProcesses(own(namespace));
  const views = pids.map((pid) => ({
    root: `/proc/${pid}/root`,
    etc: "/etc",
  }));
  const target = typeof location === "object" && "target" in location ? location.target : null;
  const [, name] = target?.kind === "path" && /\/run\/netns\/([^/]+)$/.exec(target.path) || [];
  // `ip netns exec` lays these files over those of the host.
  if (name !== undefined) views.push({ root: "/", etc: `/etc/netns/${name}` });
  let shared: ResolverFiles | null = null;
  for (const { root, etc } of views) {
    const read = (path: string) => {
      checkTime();
      return readUntrustedFile(root, path).catch((error) => {
        // The process has ended.
        if (error instanceof SyscallError) return null;
        throw error;
      });
    };
    const textOf = async (file: string) =>
      (await read(`${etc}/${file}`) ?? await read(`/etc/${file}`))?.text ?? "";
    const resolvConf = await read(`${etc}/resolv.conf`);
    if (resolvConf === null) continue;
    const files = { hosts: await textOf("hosts"), nsswitch: await textOf("nsswitch.conf") };
    const isDenied = pids.some((pid) => !mayRead(pid, resolvConf));
    if (root === "/" || !resolvConf.isShared) {
      return { ...files, resolvConf: resolvConf.text, isDenied };
    }
    // It may be a tool that has only entered the network namespace.
    shared ??= { ...files, resolvConf: null };
  }
  if (shared === null) throw new Error("no process with an /etc/resolv.conf runs there");
  return shared;
}

/** Those of a namespace whose files are tried. */
export function oldestProcesses({ identity }: NetworkNamespace): readonly number[] {
  return pidsInNamespace(identity).flatMap((pid) => identifyProcess(pid) ?? [])
    .sort((one, other) => one.startTicks - other.startTicks).slice(0, MAX_PROCESSES).map((
      { pid },
    ) => pid);
}

/** By the file's mode, and the ids of the process for the file system. True for a process that has ended. */
function mayRead(pid: number, { onlyForUid, orForGid }: UntrustedFile): boolean {
  if (onlyForUid === undefined) return true;
  try {
    const status = Deno.readTextFileSync(`/proc/${pid}/status`);
    const idsOf = (name: string): number[] =>
      new RegExp(`^${name}:(.*)$`, "m").exec(status)?.[1]?.match(/\d+/g)?.map(Number) ?? [];
    const groups = [...idsOf("Gid").slice(-1), ...idsOf("Groups")];
    return [0, onlyForUid].includes(idsOf("Uid").at(-1) ?? 0) ||
      groups.some((one) => one === orForGid);
  } catch {
    return true;
  }
}
