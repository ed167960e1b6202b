import { Document, isScalar, visit } from "yaml";
import { isObject, type JsonObject, visible } from "../../base/mod.ts";
import { ApiProblem, checkBody, jsonSchemaOf } from "../../protocol/http/mod.ts";
import { type SpecFile, specFile } from "../../protocol/schema/spec.ts";
import { findClash } from "./clashes.ts";
import { SpecFileError, YamlDocument } from "./yaml_document.ts";

/** A file that has passed all checks that need no cluster. */
export interface ParsedSpecFile extends SpecFile {
  /** The line of what a JSON pointer names: `/networks/0/subnet`. */
  lineOf(pointer: string): number | null;
}

/** What would otherwise be misread, or get a message that does not name the cause. */
const DAMAGE: readonly (readonly [RegExp, string])[] = [
  [/^(?!\s*#).*[\0\ufffd]/, "It is not UTF-8: save the file as that"],
  [/^```/, "This is a fence of Markdown: remove the line"],
  [/^\s*\/\/ /, "A comment begins with #, also in JSON"],
  [/^(<{7}|={7}|>{7})/, "A conflict of a merge is not resolved"],
  [/^[ -]*(\w+:)?[\u00a0\u200b]/, "It has a space that is no ordinary one, as on web pages"],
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
export function parseSpecFile(text: string): ParsedSpecFile {
  const lines = text.replace(/^\ufeff+/, "").split(/\r\n|[\r\n]/);
  for (const [pattern, message] of DAMAGE) {
    const at = lines.findIndex((line) => pattern.test(line));
    if (at >= 0) throw new SpecFileError(at + 1, message);
  }
  const document = new YamlDocument(lines.join("\n"));
  const lineOf = (pointer: string) => document.lineOf(pointer);
  const json = document.toJson(JSON.parse(JSON.stringify(specFile.toJSONSchema({ io: "input" }))));
  // An export that has failed leaves such a file.
  if (json === null) throw new SpecFileError(null, "It is empty");
  if (!isObject(json)) {
    throw new SpecFileError(
      lineOf(""),
      'A file has the field "networks", as `agent export` writes it',
    );
  }
  try {
    const file = checkBody(specFile, json);
    const clash = findClash(file.networks);
    if (clash === null) return { ...file, lineOf };
    throw new SpecFileError(lineOf(clash.at), `${clash.message} in line ${lineOf(clash.otherAt)}`);
  } catch (error) {
    if (!(error instanceof ApiProblem)) throw error;
    throw new SpecFileError(lineOf(error.field ?? ""), error.message);
  }
}

/** YAML that readers of version 1.1 understand alike. A rule, a route or a port that comes or goes changes one line. */
export function formatSpecFile(file: SpecFile): string {
  const document = new Document(file, { compat: "yaml-1.1", aliasDuplicateObjects: false });
  visit(document, {
    Seq: (_, list) => {
      list.flow = list.items.every(isScalar);
    },
    Map: (key, map) => {
      map.flow = typeof key === "number" && !map.has("name");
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
