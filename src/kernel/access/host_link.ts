import type { Link } from "../../lib/netlink/mod.ts";

/** Begins the names of the host's own interfaces on networks. */
export const HOST_LINK_PREFIX = "ag-";

/** Whether a link of the host is its own interface on a network. It has an endpoint's alias before it goes up. */
export function isHostLink({ name, alias }: Pick<Link, "name" | "alias">): boolean {
  return name.startsWith(HOST_LINK_PREFIX) && alias?.startsWith("agent endpoint ") === true;
}
