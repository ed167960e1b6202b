/**
 * Reads what netavark tells aardvark-dns, the name server of Podman's bridges (config.md of containers/aardvark-dns).
 * Each bridge has a file with its name. The first line has the server's addresses, and each further line a container:
 *
 * ```
 * 10.89.0.1,fd00::1
 * CONTAINER_ID 10.89.0.2 fd00::2 name,alias,alias
 * ```
 *
 * @module
 */
import { isIPv4 } from "node:net";
import type { RuntimeContainer } from "./server/runtime_names.ts";

/** It exists on hosts on which Podman runs as root with netavark. */
export const NETAVARK_DIRECTORY = "/run/containers/networks";
const DIRECTORY = `${NETAVARK_DIRECTORY}/aardvark-dns`;
/** The end of the file's name for a bridge without a way out. */
const INTERNAL = "%int";

/** A bridge of Podman that has names. */
export interface PodmanBridge {
  /** IPv4 address of its name server. */
  readonly server: string;
  /** Whether that server passes no question on. */
  readonly isInternal: boolean;
  /** By the id of the container. */
  readonly containers: ReadonlyMap<string, RuntimeContainer>;
}

/** The bridges that have containers now, ordered by name. */
export function readBridges(): readonly PodmanBridge[] {
  return orNone(() => [...Deno.readDirSync(DIRECTORY)]).map(({ name }) => name).sort().flatMap((
    file,
  ) => orNone(() => parseBridge(file, Deno.readTextFileSync(`${DIRECTORY}/${file}`))));
}

/** Nothing for other files, such as that with the server's pid. A line that is still being written is left out. */
export function parseBridge(file: string, text: string): readonly PodmanBridge[] {
  const [head = "", ...lines] = text.split("\n").slice(0, -1);
  const server = head.split(" ")[0]?.split(",").find((address) => isIPv4(address));
  if (server === undefined) return [];
  const isInternal = file.endsWith(INTERNAL);
  const network = isInternal ? file.slice(0, -INTERNAL.length) : file;
  const containers = new Map(lines.map((line): [string, RuntimeContainer] => {
    const [id = "", addresses = "", , names = ""] = line.split(" ");
    const ip = addresses.split(",").find((address) => isIPv4(address)) ?? "";
    return [id, { network, ip, workloadId: id, names: names.toLowerCase().split(",") }];
  }));
  return [{ server, isInternal, containers }];
}

/** netavark removes files and the directory at any time. */
function orNone<Item>(read: () => readonly Item[]): readonly Item[] {
  try {
    return read();
  } catch (error) {
    if (error instanceof Deno.errors.NotFound || error instanceof Deno.errors.IsADirectory) {
      return [];
    }
    throw error;
  }
}
