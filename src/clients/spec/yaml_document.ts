/** Reads YAML 1.2, and so JSON, within limits. A schema says where `1.10` and `true` are text. */
import {
  type Alias,
  Composer,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type Node,
  Parser,
  type Scalar,
  visit,
  type YAMLMap,
} from "yaml";
import { isObject, type Json, quote } from "../../base/mod.ts";

/** Maximum nesting. A valid file has at most 8 levels. */
const MAX_DEPTH = 20;
/** Maximum number of values, with all aliases expanded. */
const MAX_VALUES = 1_000_000;

/** A file is wrong. */
export class SpecFileError extends Error {
  override name = "SpecFileError";
  /** Counted from 1; null: the file as a whole. */
  readonly line: number | null;

  constructor(line: number | null, message: string) {
    super(message);
    this.line = line;
  }
}

/** The keywords of a JSON Schema that say which types a place takes. */
export interface TypeSchema {
  readonly type?: string | readonly string[];
  readonly anyOf?: readonly TypeSchema[];
  readonly items?: TypeSchema;
  readonly properties?: Readonly<Record<string, TypeSchema>>;
  readonly additionalProperties?: TypeSchema | boolean;
}

/** The documents of a file, without the empty ones. All methods throw {@linkcode SpecFileError}. */
export class YamlDocuments {
  readonly #lines = new LineCounter();
  readonly #targets = new Map<Alias, Node | undefined>();
  readonly #roots: readonly (Node | null)[];
  #values = 0;

  constructor(text: string) {
    // The library compares each key with all others, which takes minutes for a large map.
    const composer = new Composer({ uniqueKeys: false, schema: "core" });
    const documents = [...composer.compose(this.#tokensOf(text), true, text.length)];
    const [fault] = documents.flatMap(({ errors, warnings }) => [...errors, ...warnings]);
    if (fault) {
      throw new SpecFileError(
        this.#lines.linePos(fault.pos[0]).line,
        `This is not valid YAML or JSON: ${fault.message}`,
      );
    }
    this.#roots = documents.map(({ contents }) => contents).filter((node) => !isEmpty(node));
    for (const root of this.#roots) {
      const anchors = new Map<string, Node>();
      visit(root, {
        Node: (_, node) => {
          if (isAlias(node)) this.#targets.set(node, anchors.get(node.source));
          else if (node.anchor) anchors.set(node.anchor, node);
        },
      });
    }
  }

  /** The value of each. */
  toJson(schema: TypeSchema): Json[] {
    return this.#roots.map((root) => this.#valueOf(root, [schema], 0));
  }

  /** The line of what a JSON pointer names in a document, or else of the nearest thing around it. */
  lineOf(document: number, pointer: string): number | null {
    let node: unknown = this.#roots[document];
    let place = node;
    for (const part of pointer.split("/").slice(1)) {
      const name = part.replaceAll("~1", "/").replaceAll("~0", "~");
      const pair = isMap(node)
        ? node.items.find(({ key }) => isScalar(key) && key.source === name)
        : undefined;
      node = isSeq(node) ? node.items[Number(name)] : pair?.value;
      place = pair?.key ?? node ?? place;
    }
    return this.#lineAt(place);
  }

  *#tokensOf(text: string): ReturnType<Parser["next"]> {
    const parser = new Parser(this.#lines.addNewLine);
    this.#lines.addNewLine(0);
    for (const lexeme of new Lexer().lex(text)) {
      for (const token of parser.next(lexeme)) {
        yield token;
        if (token.type === "error") return;
      }
      if (parser.stack.length > MAX_DEPTH + 2) {
        throw tooDeep(this.#lines.linePos(parser.offset).line);
      }
    }
    yield* parser.end();
  }

  #valueOf(given: unknown, schemas: readonly TypeSchema[], depth: number): Json {
    if (depth > MAX_DEPTH) throw tooDeep(this.#lineAt(given));
    if (++this.#values > MAX_VALUES) {
      throw new SpecFileError(
        null,
        `It has more than ${MAX_VALUES} values, with its aliases expanded`,
      );
    }
    const node = isAlias(given) ? this.#targets.get(given) : given;
    const forms = schemas.flatMap(formsOf);
    if (isMap(node)) return this.#objectOf(node, forms, depth + 1);
    if (isSeq(node)) {
      const inner = forms.flatMap(({ items }) => items ?? []);
      return node.items.map((item) => this.#valueOf(item, inner, depth + 1));
    }
    if (!isScalar(node)) throw this.#error(given, "No anchor of this name comes before the alias");
    if (isEmpty(node)) throw this.#error(node, "An item of the list has no value");
    return scalarOf(node, forms.flatMap(({ type }) => type ?? []));
  }

  #objectOf(map: YAMLMap, forms: readonly TypeSchema[], depth: number): Json {
    const fields = new Map<string, Json>();
    let merged: object | undefined;
    for (const { key, value } of map.items) {
      const name = isScalar(key) ? key.source : undefined;
      if (name === undefined || name === "__proto__") {
        throw this.#error(key ?? map, "This cannot be the name of a field");
      }
      if (fields.has(name)) throw this.#error(key, `The field ${quote(name)} is given twice`);
      // It may mean "none" or "as it is", and a file that was cut off ends like this.
      if (isEmpty(value)) {
        const advice = name === "ports" ? "Name a port" : 'For none, write [], {}, "" or null';
        throw this.#error(key, `${quote(name)} has no value. ${advice}`);
      }
      if (name !== "<<" || !isScalar(key) || key.type !== "PLAIN") {
        fields.set(name, this.#valueOf(value, forms.flatMap((form) => fieldOf(form, name)), depth));
        continue;
      }
      // Readers of YAML disagree on which of two wins.
      if (merged !== undefined) {
        throw this.#error(key, "<< is given twice. Write <<: [*a, *b], where the first wins");
      }
      merged = {};
      for (const source of isSeq(value) ? value.items : [value]) {
        const shared = this.#valueOf(source, forms, depth);
        if (!isObject(shared)) throw this.#error(key, "<< merges only maps");
        merged = { ...shared, ...merged };
      }
    }
    return { ...merged, ...Object.fromEntries(fields) };
  }

  #lineAt(node: unknown): number | null {
    return isNode(node) && node.range ? this.#lines.linePos(node.range[0]).line : null;
  }

  #error(node: unknown, message: string): SpecFileError {
    return new SpecFileError(this.#lineAt(node), message);
  }
}

/** Where the schema wants text, a word keeps its spelling. */
function scalarOf({ value, source = "" }: Scalar, types: readonly string[]): Json {
  if (typeof value === "string") return value;
  // A null that became the name "null" would hide a variable that a template has not set.
  if (value === null) return null;
  if (typeof value !== "number" && typeof value !== "boolean") return source;
  const fits = types.includes(typeof value) ||
    (typeof value === "number" && types.includes("integer"));
  return !fits && types.includes("string") ? source : value;
}

function formsOf(schema: TypeSchema): readonly TypeSchema[] {
  return schema.anyOf?.flatMap(formsOf) ?? [schema];
}

function fieldOf(
  { properties = {}, additionalProperties }: TypeSchema,
  name: string,
): TypeSchema[] {
  const field = Object.hasOwn(properties, name) ? properties[name] : additionalProperties;
  return typeof field === "object" ? [field] : [];
}

function isEmpty(node: unknown): boolean {
  return node === null || (isScalar(node) && node.value === null && !node.source);
}

function tooDeep(line: number | null): SpecFileError {
  return new SpecFileError(line, `It is nested more than ${MAX_DEPTH} levels deep`);
}
