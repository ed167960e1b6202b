/** Asks the host's own namespace for its addresses. */
import { IpAddress } from "../../base/mod.ts";
import { Connection, dumpAddresses } from "../../lib/netlink/mod.ts";
import type { Host } from "./host.ts";

/** Which of these addresses the host has on none of its interfaces. */
export function missingAddresses(host: Host, wanted: readonly string[]): readonly string[] {
  return connected(host, (connection) => findMissing(connection, wanted));
}

/** {@linkcode missingAddresses} for a caller that asks every second. To open a socket takes longer than the question. */
export function openAddressCheck(host: Host): (wanted: readonly string[]) => readonly string[] {
  const namespace = host.openHostNamespace();
  try {
    // It stays open until the process ends.
    const connection = new Connection(host.openTransport(namespace));
    return (wanted) => findMissing(connection, wanted);
  } finally {
    namespace.close();
  }
}

function findMissing(connection: Connection, wanted: readonly string[]): readonly string[] {
  return wanted.filter((text) => {
    const ip = IpAddress.parse(text);
    return !connection.dump(dumpAddresses({ family: ip.family })).some(({ address }) =>
      address.equals(ip)
    );
  });
}

/** Runs `work` with a connection to the host's own namespace. */
export function connected<T>(
  host: Host,
  action: (connection: Connection) => T,
  open: "openTransport" | "openNftTransport" = "openTransport",
): T {
  const namespace = host.openHostNamespace();
  try {
    const connection = new Connection(host[open](namespace));
    try {
      return action(connection);
    } finally {
      connection.close();
    }
  } finally {
    namespace.close();
  }
}
