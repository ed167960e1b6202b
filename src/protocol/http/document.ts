import * as z from "zod";
import type { JsonObject } from "../../base/mod.ts";
import { noQuery, nothing } from "../schema/parts.ts";
import { notes } from "../schema/shape.ts";
import { IF_MATCH } from "./conditional.ts";
import { ACCESS, HOW_TO_GET_ACCESS } from "./access.ts";
import { MAX_BODY_BYTES } from "./input.ts";
import { wordsOfModel } from "./model_words.ts";
import { type ProblemCode, PROBLEMS } from "./problem.ts";
import { problemDocument } from "./problem_schema.ts";
import type { Route, RouteFacts } from "./route.ts";

/** Problems that every route may answer, in addition to its own. */
const COMMON_PROBLEMS: readonly ProblemCode[] = [
  "not-permitted",
  "node-copied",
  "busy",
  "not-leader",
  "unavailable",
  "internal",
  "host-exhausted",
];
const BODY_PROBLEMS: readonly ProblemCode[] = [
  "malformed-json",
  "unsupported-media-type",
  "body-too-large",
  "invalid-value",
];
const WRITE_PROBLEMS: readonly ProblemCode[] = [
  "request-expired",
  "request-reused",
  "too-many-requests",
  "upgrade-needed",
];

/** What the parameters of paths are. */
const PATH_PARAMETERS: Readonly<Record<string, string>> = {
  attachment: "ID of the attachment.",
  endpoint: "ID of the endpoint.",
  network: "ID or name of the network.",
  host: "Fingerprint of the waiting host, or the `site` listed for it.",
  node: "ID or hostname of the node.",
  operator: "ID or name of the operator.",
  nodeId: "ID of the node.",
  networkId: "ID of the network.",
  sha256: "SHA-256 of the program, in hexadecimal.",
  site: "Name of the site.",
  token: "ID of the token.",
};

const SOCKET = {
  url: "http://agent",
  description: "The Unix socket `/run/agent/agent.sock` on a cluster member. " +
    "Only root can open it, and no credentials are required.",
};

const CONTROL_PORT = {
  url: "https://{serverName}:{port}",
  description:
    "The leader. Connect to its address, and verify its certificate against this name. " +
    "Other managers return 421 with an `Agent-Leader` header.",
  variables: {
    serverName: {
      default: "SERVER_NAME",
      description: "The value printed by `agent login --json`.",
    },
    port: { default: "7443", description: "The cluster's setting `controlPort`." },
  },
};

const CERTIFICATE = {
  type: "mutualTLS",
  description: `A client certificate issued by this cluster. ${HOW_TO_GET_ACCESS}. ` +
    "The command writes `certificate.pem`, `key.pem` and `roots.pem` to " +
    "`~/.config/agent/default`.",
};

const ETAG = {
  description: "Send this value as `If-Match` when you update the same path.",
  schema: { type: "string" },
};

/** A route's description and schemas, for the document. */
export type Described = RouteFacts & Pick<Route<never>, "body" | "query" | "reply">;

/**
 * The OpenAPI 3.1 document of some routes. zod makes its schemas (JSON Schema 2020-12) from the same schemas that
 * validate bodies. Those of requests are closed, like the checks. Those of answers are open, so that a client that
 * checks them survives a new field. The document is made for each request, and not kept.
 */
export function openApiDocument(
  routes: readonly Described[],
  info: { readonly title: string; readonly version: string },
): JsonObject {
  const paths: Record<string, Record<string, JsonObject>> = {};
  const answers: Schemas = {};
  const requests: Schemas = {};
  answerSchemaOf(problemDocument, answers);
  const answered = routes.map((route) => ({ route, responses: responsesOf(route, answers) }));
  for (const { route, responses } of answered) {
    const operation = operationOf(route, requests, answers);
    (paths[route.path] ??= {})[route.method.toLowerCase()] = { ...operation, responses };
  }
  const isOfSocket = routes.some(({ access }) => access === "local-root");
  return {
    openapi: "3.1.0",
    info,
    servers: isOfSocket ? [SOCKET, CONTROL_PORT] : [CONTROL_PORT],
    security: [{ certificate: [] }, ...(isOfSocket ? [{}] : [])],
    paths,
    components: {
      schemas: { ...answers, ...requests },
      securitySchemes: { certificate: CERTIFICATE },
    },
  };
}

/** The JSON Schema of a request, for use outside the document. */
export function standaloneSchemaOf(schema: z.ZodType): JsonObject {
  return JSON.parse(
    JSON.stringify(convert(schema, "input")).replaceAll("#/components/schemas/", "#/$defs/"),
  );
}

/** Named schemas, by name. */
type Schemas = Record<string, JsonObject>;

function operationOf(route: Described, requests: Schemas, answers: Schemas): JsonObject {
  const hasBody = route.body !== nothing;
  return {
    operationId: route.operationId,
    summary: route.summary,
    description: route.access === "local-root"
      ? "Available to root on the host's own socket."
      : `For ${ACCESS[route.access].audience}.` +
        (route.scope === "networks" ? " A limited operator sees only its own networks." : ""),
    ...(route.access === "local-root" && { servers: [SOCKET], security: [] }),
    ...(isAnonymous(route) && { security: [] }),
    parameters: parametersOf(route),
    ...(hasBody
      ? {
        requestBody: {
          required: true,
          description: `At most ${route.bodyLimitBytes ?? MAX_BODY_BYTES} bytes.`,
          content: {
            [route.method === "PATCH" ? "application/merge-patch+json" : "application/json"]: {
              schema: requestSchemaOf(route.body, requests, answers),
            },
          },
        },
      }
      : {}),
  };
}

function parametersOf(route: Described): JsonObject[] {
  const parameters: JsonObject[] = [];
  const [, parameter] = /\{(\w+)\}/.exec(route.path) ?? [];
  if (parameter !== undefined) {
    const description = PATH_PARAMETERS[parameter] ?? "";
    parameters.push({
      name: parameter,
      in: "path",
      required: true,
      description,
      schema: { type: "string" },
    });
  }
  const { properties, required = [] } = convert(route.query, "output");
  for (const [name, { description = "", ...schema }] of Object.entries(properties ?? {})) {
    const isRequired = required.includes(name) && schema.default === undefined;
    parameters.push({
      name,
      in: "query",
      ...(isRequired && { required: true }),
      description,
      schema,
    });
  }
  if (route.conditional !== undefined) {
    parameters.push({
      name: "If-Match",
      in: "header",
      description: 'The `ETag` from a `GET` of the object or list, such as `"42"`. If it has ' +
        "changed, the response is 412.",
      schema: { type: "string", pattern: IF_MATCH.source },
    });
  }
  if (hasNamedRequests(route)) {
    parameters.push({
      name: "Idempotency-Key",
      in: "header",
      description: "A retry with the same key within a day gets the same response, and changes " +
        "nothing. For the cluster's routes, the retry may use another host's socket.",
      schema: { type: "string", pattern: "^[!-~]{1,64}$" },
    });
  }
  return parameters;
}

/** Whether the route uses `Idempotency-Key`. */
function hasNamedRequests({ method, repeats }: Described): boolean {
  return method !== "GET" && repeats === undefined;
}

/** Whether a route's answer has an `ETag`. */
export function hasEtag({ isTagged, reply }: Described): boolean {
  return isTagged ??
    (reply instanceof z.ZodObject && "id" in reply.shape && "revision" in reply.shape);
}

function responsesOf(route: Described, schemas: Schemas): JsonObject {
  const responses: Record<string, JsonObject> = {};
  responses[route.status] = {
    description: route.summary,
    ...(hasEtag(route) && { headers: { ETag: ETAG } }),
    ...(route.status === 204 ? {} : {
      content: route.streamType === undefined
        ? { "application/json": { schema: answerSchemaOf(route.reply, schemas) } }
        : { [route.streamType]: {} },
    }),
  };
  const codes = new Set([
    ...route.problems,
    ...COMMON_PROBLEMS,
    ...(route.access === "local-root" || isAnonymous(route) ? [] : ["not-authenticated"] as const),
    ...(route.body === nothing ? [] : BODY_PROBLEMS),
    ...(hasNamedRequests(route) ? WRITE_PROBLEMS : []),
    ...(route.method === "GET" && route.query === noQuery ? [] : ["invalid-parameter"] as const),
  ]);
  const byStatus = Map.groupBy(codes, (code) => PROBLEMS[code].status);
  for (const [status, ofStatus] of byStatus) {
    responses[status] = {
      description: ofStatus.join(", "),
      content: {
        "application/problem+json": { schema: { $ref: "#/components/schemas/Problem" } },
      },
    };
  }
  return responses;
}

/** The schema of an answer. Adds the named schemas in it to `answers`. */
function answerSchemaOf(schema: z.ZodType, answers: Schemas): JsonObject {
  const { $defs, ...rest } = convert(schema, "output");
  Object.assign(answers, $defs);
  return rest;
}

/** The schema of a request. A named schema that is in answers too gets a second name, because it is closed here. */
function requestSchemaOf(schema: z.ZodType, requests: Schemas, answers: Schemas): JsonObject {
  const nameOf = (id: string) => Object.hasOwn(answers, id) ? `${id}Input` : id;
  const { $defs, ...rest } = convert(schema, "input", nameOf);
  for (const [id, one] of Object.entries($defs ?? {})) requests[nameOf(id)] = one;
  return rest;
}

type Converted = JsonObject & {
  readonly $defs?: Schemas;
  readonly properties?: Schemas;
  readonly required?: readonly string[];
};

/** Go's `regexp` has no lookahead, so what those at the beginning of a pattern refuse goes into `not`. */
function withoutLookaheads(schema: { readonly pattern: string }): object {
  const refused: string[] = [];
  const pattern = schema.pattern.replace(/(?<=^\^(?:\(\?![^()]*\))*)\(\?!([^()]*)\)/g, (_, one) => {
    refused.push(one);
    return "";
  });
  if (refused.length === 0) return schema;
  return { ...schema, pattern, not: { type: "string", pattern: `^(${refused.join("|")})` } };
}

/** JSON Schema with a description for each field, and with the references of OpenAPI. */
function convert(
  schema: z.ZodType,
  io: "input" | "output",
  nameOf: (id: string) => string = (id) => id,
): Converted {
  // zod copies the notes into the objects that it makes.
  const text = JSON.stringify(z.toJSONSchema(schema, { io, metadata: notes }));
  return JSON.parse(text, (key, value) => {
    if (key === "$schema") return undefined;
    if (key === "$ref") return `#/components/schemas/${nameOf(value.replace("#/$defs/", ""))}`;
    if (key === "additionalProperties" && value === false && io === "output") return undefined;
    if (key !== "properties" && typeof value?.pattern === "string") return withoutLookaheads(value);
    if (key === "properties" || value?.words === undefined) return value;
    const { words, model, ...object } = value;
    for (const [name, field] of Object.entries<Record<string, unknown>>(object.properties ?? {})) {
      field.description = words[name] ?? (model && wordsOfModel(model, name));
    }
    return object;
  });
}

function isAnonymous({ access }: Described): boolean {
  return access === "anyone" || access === "discovery";
}
