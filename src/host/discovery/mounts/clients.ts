/** The workloads that mount the directories of sockets, and the networks that each merged socket lists. */
import type { Id } from "../../../base/mod.ts";
import type { Attachment, Projection } from "../../../model/mod.ts";
import { BY_NODE } from "../../../protocol/mod.ts";
import { CONTAINER_PREFIX } from "../../docker/mod.ts";
import type { MetadataSource } from "../source.ts";
import type { SocketDirectories } from "./socket_directories.ts";

/** An attachment, as far as discovery needs it. */
export type AttachedWorkload = Pick<Attachment, "name" | "container" | "workloadId" | "interfaces">;

/** A directory that a workload mounts. */
export interface MountedDirectory {
  /** A network's directory has that network's socket. A proxy's has a merged one. */
  readonly kind: "network" | "proxy";
  readonly name: string;
  /** Whether the workload mounts only the socket's file. */
  readonly isSocket: boolean;
}

/** A workload that reads a socket. */
export interface SocketClient {
  readonly name: string;
  readonly isRunning: boolean;
  /** The networks that it can reach. */
  readonly networkIds: ReadonlySet<Id>;
  readonly directories: readonly MountedDirectory[];
}

/** The parents of both kinds of directory. */
export type DirectoryRoots = Readonly<Record<MountedDirectory["kind"], SocketDirectories>>;

/** Docker's containers that mount a directory, oldest first. One on the host's network reaches the networks of `agent host attach`. */
export function dockerClients(
  runtime: MetadataSource,
  roots: DirectoryRoots,
  projection: Projection | null,
): readonly SocketClient[] {
  const directoriesOf = (mounts: readonly string[]): readonly MountedDirectory[] =>
    mounts.flatMap((path) =>
      (["network", "proxy"] as const).flatMap((kind) => {
        const found = roots[kind].locate(path);
        return found === null ? [] : [{ kind, ...found }];
      })
    );
  const ofHost = (): readonly Id[] =>
    projection?.networks.filter(({ endpoints }) =>
      BY_NODE.of(endpoints, projection.node.id).some(({ isHost }) => isHost)
    ).map(({ id }) => id) ?? [];
  return runtime.find(({ mounts }) => directoriesOf(mounts).length > 0)
    .toSorted((one, other) => one.createdAtMs - other.createdAtMs)
    .map(({ name, isRunning, usesHostNetwork, networkIds, mounts }) => ({
      name,
      isRunning,
      networkIds: new Set(usesHostNetwork ? ofHost() : networkIds),
      directories: directoriesOf(mounts),
    }));
}

/** The agent does not see the mounts of any other workload, so a proxy's directory belongs to the one that has its name. */
export function namedClients(
  attachments: readonly AttachedWorkload[],
  directoryNames: readonly string[],
): readonly SocketClient[] {
  const others = attachments.filter(({ container }) => !container?.startsWith(CONTAINER_PREFIX));
  return directoryNames.flatMap((name) => {
    const named = others.find((one) => one.name === name.toLowerCase());
    if (named === undefined) return [];
    const own = others.filter(({ workloadId }) => workloadId === named.workloadId);
    return [{
      name,
      isRunning: true,
      networkIds: new Set(
        own.flatMap(({ interfaces }) => interfaces.map(({ networkId }) => networkId)),
      ),
      directories: [{ kind: "proxy", name, isSocket: false }],
    }];
  });
}

/**
 * The running client whose networks each merged socket lists, by the name of its directory. It is the first one, so that a
 * container which mounts the directory later takes no route away from a working proxy.
 */
export function ownersOfProxyDirectories(
  clients: readonly SocketClient[],
): ReadonlyMap<string, SocketClient> {
  const owners = new Map<string, SocketClient>();
  for (const client of clients.filter(({ isRunning }) => isRunning)) {
    for (const { kind, name } of client.directories) {
      if (kind === "proxy") owners.getOrInsert(name, client);
    }
  }
  return owners;
}
