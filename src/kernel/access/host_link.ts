import type { Link } from "../../lib/netlink/mod.ts";
import { HOST_LINK_PREFIX } from "../../protocol/mod.ts";

/** Whether a link of the host is its own interface on a network. It has an endpoint's alias before it goes up. */
export function isHostLink({ name, alias }: Pick<Link, "name" | "alias">): boolean {
  return name.startsWith(HOST_LINK_PREFIX) && alias?.startsWith("agent endpoint ") === true;
}
