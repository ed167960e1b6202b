import { defineRoute, type Route, type RouteSpec } from "../../protocol/http/mod.ts";
import type { HostControl } from "./control.ts";

/** What a host's own routes need. Only root can open the socket, so callers are not checked further. */
export interface HostContext {
  readonly host: HostControl;
}

/** {@linkcode defineRoute} for a host's own routes. */
export function hostRoute<Body, Query, Reply>(
  spec: RouteSpec<HostContext, Body, Query, Reply>,
): Route<HostContext> {
  return defineRoute(spec);
}
