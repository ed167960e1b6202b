/**
 * Named namespaces of the agent. The alias of `lo` marks such a namespace as ours, and all our links in it are in one
 * group. A namespace that has lost its name cannot get it back.
 */
import {
  Connection,
  deleteLinkGroup,
  dumpLinks,
  setLink,
  throwIfRefused,
} from "../../lib/netlink/mod.ts";
import type { Host, Namespace } from "./host.ts";

/** All our links are in this group (`IFLA_GROUP`), so that one request deletes those of a namespace. */
export const LINK_GROUP = 0x41474e54;

/**
 * Makes an empty namespace, and marks it before it gets its name. Otherwise an agent that is killed in between would
 * leave a namespace that counts as foreign forever.
 *
 * @throws when the name is taken
 */
export function createOwned(host: Host, name: string, mark: string): Namespace {
  return host.createNamed(name, (unnamed) => {
    const connection = new Connection(host.openTransport(unnamed));
    try {
      throwIfRefused(connection.batch([setLink("lo", { alias: mark })]));
    } finally {
      connection.close();
    }
  });
}

/** The mark of the namespace that this connection is in; null when it has none. */
export function readMark(connection: Connection): string | null {
  return connection.dump(dumpLinks()).find((link) => link.loopback)?.alias ?? null;
}

/** Whether the name still stands for this open namespace. */
export function hasName(host: Host, { identity }: Namespace, name: string): boolean {
  const named = host.identifyNamed(name);
  return named?.device === identity.device && named.inode === identity.inode;
}

/** Deletes all our links in a namespace, off the thread. Their other ends are gone when this resolves. */
export async function deleteOwnLinks(connection: Connection): Promise<void> {
  const [error] = await connection.batchOffThread([deleteLinkGroup(LINK_GROUP)]);
  // ENODEV: the group has no links.
  if (error !== null && error !== undefined && error.code !== "ENODEV") throw error;
}
