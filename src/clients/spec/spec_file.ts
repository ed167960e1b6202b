import { Document, isScalar, visit } from "yaml";
import { isObject, type Json, type JsonObject, visible } from "../../base/mod.ts";
import { ApiProblem, checkBody, jsonSchemaOf } from "../../protocol/http/mod.ts";
import { MAX_FILE_NETWORKS, type SpecFile, specFile } from "../../protocol/schema/spec.ts";
import { findClash } from "./clashes.ts";
import { SpecFileError, YamlDocuments } from "./yaml_document.ts";

/** A file that has passed all checks that need no cluster. */
export interface ParsedSpecFile extends SpecFile {
  /** The line of what a JSON pointer names: `/networks/0/subnet`. */
  lineOf(pointer: string): number | null;
}

type LineOf = ParsedSpecFile["lineOf"];

/** Brings a document into the form of the API. */
export type Respell = (document: JsonObject) => {
  readonly file: Json;
  /** Where a place of the result is in the document. Both are JSON pointers. */
  sourceOf(pointer: string): string;
  /** What cannot be read, and where it is in the document. */
  readonly fault?: { readonly at: string; readonly message: string };
};

/** What would otherwise be misread, or get a message that does not name the cause. */
const DAMAGE: readonly (readonly [RegExp, string])[] = [
  [/^(?!\s*#).*[\0\ufffd]/, "The file is not UTF-8. Save it with that encoding"],
  [/^```/, "This line is a Markdown code fence. Remove it"],
  [/^\s*\/\/ /, "Comments must start with #, even in JSON"],
  [/^(<{7}|={7}|>{7})/, "Unresolved merge conflict"],
  [
    /^[ -]*(\w+:)?[\u00a0\u200b]/,
    "The line contains a non-standard space character, probably copied from a web page",
  ],
];

/** The JSON Schema of a file, for editors. */
export async function specFileSchema(): Promise<JsonObject> {
  return {
    $schema: "https://json-schema.org/draft/2020-12/schema",
    title: "Networks, for agent apply",
    ...await jsonSchemaOf(specFile),
  };
}

/** @throws {SpecFileError} at the first fault */
export function parseSpecFile(
  text: string,
  respell: Respell = (file) => ({ file, sourceOf: (pointer) => pointer }),
): ParsedSpecFile {
  const lines = text.replace(/^\ufeff+/, "").split(/\r\n|[\r\n]/);
  for (const [pattern, message] of DAMAGE) {
    const at = lines.findIndex((line) => pattern.test(line));
    if (at >= 0) throw new SpecFileError(at + 1, message);
  }
  const documents = new YamlDocuments(lines.join("\n"));
  const schema = JSON.parse(JSON.stringify(specFile.toJSONSchema({ io: "input" })));
  const parts = documents.toJson(schema).map((json, at) =>
    checked(json, (pointer) => documents.lineOf(at, pointer), respell)
  );
  const file = joined(parts);
  if (file.exclusive !== undefined && file.set === undefined) {
    throw new SpecFileError(
      file.lineOf("/exclusive"),
      '"exclusive" applies to a set. Add a line such as `set: shops`',
    );
  }
  const firstAt = new Map<string, number>();
  for (const [at, { name }] of file.sites?.entries() ?? []) {
    const otherAt = firstAt.getOrInsert(name, at);
    if (otherAt === at) continue;
    const otherLine = file.lineOf(`/sites/${otherAt}`);
    throw new SpecFileError(
      file.lineOf(`/sites/${at}`),
      `The site ${name} is also in line ${otherLine}`,
    );
  }
  const clash = findClash(file.networks);
  if (clash === null) return file;
  throw new SpecFileError(
    file.lineOf(clash.at),
    `${clash.message} in line ${file.lineOf(clash.otherAt)}`,
  );
}

function checked(json: Json, lineAsWritten: LineOf, respell: Respell): ParsedSpecFile {
  if (!isObject(json)) {
    throw new SpecFileError(
      lineAsWritten(""),
      'The file must have a "networks" field, as in the output of `agent export`',
    );
  }
  const { file, sourceOf, fault } = respell(json);
  if (fault !== undefined) throw new SpecFileError(lineAsWritten(fault.at), fault.message);
  const lineOf: LineOf = (pointer) => lineAsWritten(sourceOf(pointer));
  try {
    return { ...checkBody(specFile, file), lineOf };
  } catch (error) {
    if (!(error instanceof ApiProblem)) throw error;
    throw new SpecFileError(lineOf(error.field ?? ""), error.message);
  }
}

function joined(parts: readonly ParsedSpecFile[]): ParsedSpecFile {
  const [first] = parts;
  // An export that has failed leaves such a file.
  if (first === undefined) throw new SpecFileError(null, "The file is empty");
  if (parts.length === 1) return first;
  for (const field of ["set", "exclusive"] as const) {
    const other = parts.find((part) => part[field] !== first[field]);
    if (other === undefined) continue;
    throw new SpecFileError(
      other.lineOf(`/${field}`),
      `All documents in a file must have the same "${field}", or all must omit it`,
    );
  }
  const places = parts.flatMap((part) => part.networks.map((_, at) => ({ part, at })));
  if (places.length > MAX_FILE_NETWORKS) {
    throw new SpecFileError(null, `The file has more than ${MAX_FILE_NETWORKS} networks`);
  }
  const sites = parts.flatMap(({ sites = [] }) => sites);
  const sitePlaces = parts.flatMap((part) => (part.sites ?? []).map((_, at) => ({ part, at })));
  return {
    ...first,
    ...(sites.length > 0 && { sites }),
    networks: parts.flatMap(({ networks }) => networks),
    lineOf: (pointer) => {
      const [, list, index, rest] = /^\/(networks|sites)\/(\d+)(.*)/s.exec(pointer) ?? [];
      const place = (list === "sites" ? sitePlaces : places)[Number(index)];
      return place ? place.part.lineOf(`/${list}/${place.at}${rest}`) : first.lineOf(pointer);
    },
  };
}

/** YAML that readers of version 1.1 understand alike. A rule, a route or a port that comes or goes changes one line. */
export function formatSpecFile(file: SpecFile): string {
  const document = new Document(file, { compat: "yaml-1.1", aliasDuplicateObjects: false });
  visit(document, {
    Seq: (_, list) => {
      list.flow = list.items.every(isScalar);
    },
    Map: (key, map) => {
      map.flow = typeof key === "number" && (!map.has("name") || map.has("isSpoke"));
    },
    Scalar: (_, scalar) => {
      // The terminal gets control characters as escapes, which count only in double quotes.
      const text = String(scalar.value);
      if (visible(text) !== text || /^<<$|[\n\u00a0\u200b\ufeff\ufffd]/.test(text)) {
        scalar.type = "QUOTE_DOUBLE";
      }
    },
  });
  return document.toString({ lineWidth: 0, doubleQuotedAsJSON: true, flowCollectionPadding: false })
    .replaceAll("\ufffd", "\\ufffd");
}
