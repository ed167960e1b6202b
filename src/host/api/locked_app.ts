import * as z from "zod";
import {
  ApiProblem,
  type AppOptions,
  defineRoute,
  refusalOfPage,
  RouteApp,
} from "../../protocol/http/mod.ts";
import { noQuery, nothing } from "../../protocol/schema/parts.ts";
import { shape } from "../../protocol/schema/shape.ts";
import type { HostApp } from "./host_app.ts";

/** A manager that waits for its unlock key. */
export interface LockedControl {
  /** Says so, to every caller. */
  readonly reason: string;
  /** Throws `unlock-refused` unless the key opens the disk. */
  unlock(key: string): void;
}

/** Makes the app of a locked manager's socket. It refuses all requests but `POST /v1/self/unlock`. */
export function createLockedApp(
  control: LockedControl,
  options: AppOptions,
): Pick<HostApp, "fetch"> {
  const app = new RouteApp<object>({
    routes: [defineRoute({
      method: "POST",
      path: "/v1/self/unlock",
      operationId: "unlock",
      summary: "Unlock this manager and start its agent",
      access: "local-root",
      status: 204,
      problems: ["unlock-refused"],
      body: shape({ key: [z.string(), "The unlock key."] }),
      query: noQuery,
      reply: nothing,
      handle: ({ body }) => {
        control.unlock(body.key);
        return { body: undefined };
      },
    })],
    screen: refusalOfPage,
    admit: () => {},
    callerOf: () => ({ principal: "local-root", peer: "local" }),
    otherwise: () => Promise.reject(new ApiProblem("locked", control.reason)),
  }, options);
  return { fetch: (request) => app.fetch(request, {}) };
}
