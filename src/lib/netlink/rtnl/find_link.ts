import type { Connection } from "../connection.ts";
import { NetlinkError } from "../errors.ts";
import { getLink, type LinkRef } from "./link.ts";
import type { Link } from "./link_message.ts";

/** Maximum number of links that are worth finding one by one. For more, a dump of all is cheaper. */
export const MAX_SINGLE_LINKS = 24;

/** The link with this ifindex or name; null when there is none. @throws {NetlinkError} */
export function findLinkAt(connection: Connection, link: LinkRef): Link | null {
  try {
    return connection.get(getLink(link));
  } catch (error) {
    if (error instanceof NetlinkError && error.code === "ENODEV") return null;
    throw error;
  }
}
