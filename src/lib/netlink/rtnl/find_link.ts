import type { Connection } from "../connection.ts";
import { NetlinkError } from "../errors.ts";
import { getLink } from "./link.ts";
import type { Link } from "./link_message.ts";

/** The link with this ifindex; null when there is none. @throws {NetlinkError} */
export function findLinkAt(connection: Connection, index: number): Link | null {
  try {
    return connection.get(getLink(index));
  } catch (error) {
    if (error instanceof NetlinkError && error.code === "ENODEV") return null;
    throw error;
  }
}
