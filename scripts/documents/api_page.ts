/**
 * Makes `docs/reference/api.md` from the OpenAPI documents of a host's socket and of the managers' control port.
 *
 * @module
 */
import { hostAppRoutes } from "../../src/host/api/host_app.ts";
import { clusterAppRoutes } from "../../src/manager/api/mod.ts";
import { type Described, openApiDocument } from "../../src/protocol/http/document.ts";
import { PROBLEMS } from "../../src/protocol/http/problem.ts";
import { fieldRows, meaningOf, type Schema, type Schemas, typeOf } from "./api_fields.ts";
import { code, linkTo, page, prose, table } from "./markdown.ts";

/** The parts of an OpenAPI document that the page shows. */
interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Schemas };
}

interface Operation {
  readonly summary: string;
  /** Who may call it. */
  readonly description: string;
  readonly parameters: readonly Parameter[];
  readonly requestBody?: { readonly content: Readonly<Record<string, { schema: Schema }>> };
  readonly responses: Readonly<Record<string, { readonly content?: object }>>;
}

interface Parameter {
  readonly name: string;
  readonly in: "path" | "query" | "header";
  readonly description?: string;
  readonly required?: boolean;
  readonly schema: Schema;
}

/** An operation with what it needs from its document and its route. */
interface Entry extends Operation {
  /** `POST /v1/networks` */
  readonly title: string;
  readonly schemas: Schemas;
  /** The document mixes these with the problems that every route has. */
  readonly ownProblems: readonly string[];
}

/** Paths of the control port that only the program itself calls. The page lists them without their fields. */
const INTERNAL = /^\/v1\/(self\/|removals\/|network-ids\/|(join|reclaim|login)$)/;

const INTRODUCTION = `# HTTP API reference

Every host serves the API to its root user, on a unix socket. It answers the [routes of a host](#routes-of-a-host) itself, and forwards
the [routes of the cluster](#routes-of-the-cluster) to the leader, in its own name. Managers also serve the latter on TCP port 7443, with
[mutual TLS](../operate/operators.md#pipelines-prometheus-and-curl). A viewer may call the \`GET\` routes of operators.

\`\`\`
curl --unix-socket /run/agent/agent.sock http://agent/v1/networks -H 'content-type: application/json' -d '{"name":"shop"}'
curl --unix-socket /run/agent/agent.sock http://agent/openapi.json
\`\`\`

**\`/openapi.json\` has the fields of the answers**, and the exact forms of all values, in OpenAPI 3.1. [Networks by HTTP](../start/http.md) is a tour.

- Bodies are JSON. A field that is not known is refused. The body of a \`PATCH\` is a JSON merge patch (RFC 7396).
- Patches at the same time all take effect, one after the other. A patch replaces a list whole: to add an item, send the \`ETag\` that you read as
  \`If-Match\`, and read again after \`revision-mismatch\`.
- The rules, routes, services and specification of a network each have their own \`ETag\`. A route that does not list \`If-Match\` overwrites nothing that has one, and ignores the header.
- A program can write back a whole network, rule, list of rules, route, service, specification, node, endpoint or cluster as it has read it. Fields that only report, such as
  \`createdAt\`, then have no effect. A new value for a field that cannot change, such as \`encrypted\`, is refused.
- A list with \`limit\` and \`after\` comes in pages. If it is ordered by id, give the answer's \`next\` as \`after\`, until that is \`null\`.
- A refusal is a problem document (RFC 9457) with a [\`code\`](#problem-codes).
- [limits.md](limits.md#api) has the limits of sizes and numbers.`;

/** The text of the page. */
export function apiPage(): string {
  const forwardedRoutes = (): Promise<Described[]> => Promise.resolve([]);
  const host = entriesOf(hostAppRoutes({ agentVersion: "", forwardedRoutes }));
  const routes = clusterAppRoutes("");
  const cluster = entriesOf(routes.filter(({ path }) => !INTERNAL.test(path)));
  const internal = entriesOf(routes.filter(({ path }) => INTERNAL.test(path)));
  // Both servers have `/metrics` and some more. Two equal headings would have one anchor.
  const hostOnly = host.filter(({ title }) => !cluster.some((one) => one.title === title));
  return page([
    INTRODUCTION,
    "## Headers",
    headerTable([...host, ...cluster]),
    "## Routes of a host",
    overview(host),
    ...hostOnly.flatMap(section),
    "## Routes of the cluster",
    overview(cluster),
    ...cluster.flatMap(section),
    "## Routes that the program itself calls",
    table(
      ["route", "what it does", "who may call"],
      internal.map((one) => [code(one.title), prose(one.summary), prose(one.description)]),
    ),
    "## Problem codes",
    "Programs use the `code`, never the text. `detail` says what happened and what to do, and `field` names an invalid value.\n" +
    "Each route above names its own codes. Those about access, the body, repeated requests, load and the leader can come from any route.",
    problemTable(),
  ]);
}

function entriesOf(routes: readonly Described[]): readonly Entry[] {
  const json = JSON.stringify(openApiDocument(routes, { title: "", version: "" }));
  const { paths, components: { schemas } }: Document = JSON.parse(json);
  return routes.map(({ method, path, problems }) => {
    const operation = paths[path]?.[method.toLowerCase()];
    if (operation === undefined) throw new TypeError(`The document lacks ${method} ${path}`);
    return { ...operation, title: `${method} ${path}`, schemas, ownProblems: problems };
  });
}

function headersOf({ parameters }: Operation): readonly Parameter[] {
  return parameters.filter((one) => one.in === "header");
}

function headerTable(entries: readonly Entry[]): string {
  const meanings = new Map(entries.flatMap(headersOf).map((one) => [one.name, one.description]));
  const rows = [...meanings].map(([name, meaning = ""]) => [code(name), prose(meaning)]);
  return table(["header", "meaning"], rows);
}

function overview(entries: readonly Entry[]): string {
  const rows = entries.map(({ title, summary }) => [linkTo(title), prose(summary)]);
  return table(["route", "what it does"], rows);
}

function section(entry: Entry): readonly string[] {
  const { title, summary, description, parameters, requestBody, schemas } = entry;
  const [body] = Object.values(requestBody?.content ?? {});
  const query = parameters.filter((one) => one.in === "query").map((one) => [
    code(one.name),
    typeOf(one.schema, schemas) + (one.required ? "; required" : ""),
    one.description === undefined ? meaningOf(one.schema, schemas) : prose(one.description),
  ]);
  const answers = Object.entries(entry.responses).filter(([status]) => Number(status) < 300)
    .map(([status, { content = {} }]) => [status, ...Object.keys(content).map(code)].join(" "));
  const facts: Record<string, readonly string[]> = {
    Answer: answers,
    Headers: headersOf(entry).map(({ name }) => code(name)),
    Problems: entry.ownProblems.map(code),
  };
  return [
    `### ${title}`,
    `${prose(summary)}. ${prose(description)}`,
    table(["parameter of the query", "type", "meaning"], query),
    table(["field of the body", "type", "meaning"], fieldRows(body?.schema ?? {}, schemas)),
    Object.entries(facts).filter(([, values]) => values.length > 0)
      .map(([name, values]) => `- ${name}: ${values.join(", ")}`).join("\n"),
  ];
}

function problemTable(): string {
  const rows = Object.entries(PROBLEMS).sort(([left], [right]) => left < right ? -1 : 1)
    .map(([name, { status, title }]) => [code(name), `${status}`, prose(title)]);
  return table(["code", "status", "meaning"], rows);
}
