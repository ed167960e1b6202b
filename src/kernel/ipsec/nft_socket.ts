import { messageOf } from "../../base/mod.ts";
import {
  Connection,
  decodeNftNotifications,
  NFNLGRP_NFTABLES,
  type NftTable,
  type NftTableId,
  replaceNftTable,
} from "../../lib/netlink/mod.ts";
import { isLack } from "./guard/guard_table.ts";
import type { IpsecHost, Namespace } from "./host.ts";

/** An nf_tables connection that also follows the changes that other programs make to some tables. */
export interface NftSocket {
  /** For requests about the tables. */
  readonly connection: Connection;
  /** Stops following and closes the connection; the kernel keeps the tables. */
  close(): void;
}

/**
 * Opens a connection for tables.
 *
 * @param tables without a name: all of the family
 * @param onChange called when a different program has changed such a table, or may have
 * @throws when the kernel has no netfilter
 */
export function openNftSocket(
  host: IpsecHost,
  namespace: Namespace,
  tables: readonly (Pick<NftTableId, "family"> & Partial<NftTableId>)[],
  onChange: () => void,
): NftSocket {
  const transport = host.openNftTransport(namespace);
  try {
    const cancelWatch = host.watchOthers(
      namespace,
      { family: "netfilter", groups: [NFNLGRP_NFTABLES], notCausedBy: transport.portId },
      { onDatagram: (datagram) => isAbout(tables, datagram) && onChange(), onOverrun: onChange },
    );
    const connection = new Connection(transport);
    return {
      connection,
      close() {
        cancelWatch();
        connection.close();
      },
    };
  } catch (error) {
    transport.close();
    throw error;
  }
}

/**
 * Has the kernel check tables, without making them. A call takes tens of milliseconds, however many they are.
 *
 * @returns what the kernel lacks for one of them; null when it could have them, or may have them later
 */
export async function findTableLack(
  host: IpsecHost,
  namespace: Namespace,
  tables: readonly NftTable[],
): Promise<string | null> {
  let connection: Connection;
  try {
    connection = new Connection(host.openNftTransport(namespace));
  } catch (error) {
    return messageOf(error);
  }
  try {
    // Under a different name, because the table itself may be in place.
    const requests = tables.flatMap((table, at) =>
      replaceNftTable({ ...table, name: `agent_rehearsal${at}` })
    );
    await connection.rehearseOffThread(requests);
    return null;
  } catch (error) {
    // Any other error may pass. If it lasts, the table itself cannot be made either.
    return isLack(error) ? error.message : null;
  } finally {
    connection.close();
  }
}

function isAbout(tables: Parameters<typeof openNftSocket>[2], datagram: Uint8Array): boolean {
  try {
    return decodeNftNotifications(datagram).some((one) =>
      one.kind === "table" &&
      tables.some(({ family, name }) =>
        one.table.family === family && (name === undefined || one.table.name === name)
      )
    );
  } catch {
    // A notification that cannot be decoded may be about anything.
    return true;
  }
}
