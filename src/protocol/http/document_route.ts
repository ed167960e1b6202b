import type * as z from "zod";
import type { JsonObject } from "../../base/mod.ts";
import { jsonObject, noQuery, nothing } from "../schema/parts.ts";
import type { Described } from "./document.ts";
import { defineRoute, type Route } from "./route.ts";

/**
 * `GET /openapi.json` for the routes that `routes` returns at the time of the request. The code that writes the
 * document is loaded only then, because most agents never need it.
 */
export function documentRoute<Context>(
  options: {
    readonly access: Route<Context>["access"];
    readonly title: string;
    readonly version: string;
    readonly routes: () => Promise<readonly Described[]>;
  },
): Route<Context> {
  const { access, title, version, routes } = options;
  return defineRoute({
    method: "GET",
    path: "/openapi.json",
    operationId: "getOpenApiDocument",
    summary: "Get this OpenAPI document",
    access,
    status: 200,
    problems: [],
    body: nothing,
    query: noQuery,
    reply: jsonObject,
    handle: async () => {
      const { openApiDocument } = await import("./document.ts");
      return { body: openApiDocument(await routes(), { title, version }) };
    },
  });
}

/** The JSON Schema of a request, with the descriptions of the document. */
export async function jsonSchemaOf(schema: z.ZodType): Promise<JsonObject> {
  return (await import("./document.ts")).standaloneSchemaOf(schema);
}
