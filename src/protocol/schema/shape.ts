import * as z from "zod";

/** What the OpenAPI document says about an object, beyond what its schema checks. */
export interface Notes {
  /** Its name under `#/components/schemas`. */
  readonly id?: string;
  /** The description of each field. */
  readonly words?: Readonly<Record<string, string>>;
  /** The type of `model` whose comments describe the other fields: `Settings`, `Projection.node`. */
  readonly model?: string;
  /** Of a field: a request may have it, and cannot set it. */
  readonly readOnly?: true;
}

/** The words are kept beside the schemas. zod's own `describe` would copy a schema for each field. */
export const notes: z.core.$ZodRegistry<Notes> = z.registry<Notes>();

/** The schema of a field, and its description. */
type Described = readonly [z.ZodType, string];
type Fields = Readonly<Record<string, Described | z.ZodType>>;

type Schemas<Of extends Fields> = {
  -readonly [Key in keyof Of]: Of[Key] extends Described ? Of[Key][0]
    : Extract<Of[Key], z.ZodType>;
};
type Frozen<T> = {
  readonly [Key in keyof T]: T[Key] extends infer Value
    ? Value extends unknown[] ? Readonly<Value> : Value
    : never;
};
type Shape<Of extends Fields> = z.ZodType<Frozen<z.output<z.ZodObject<Schemas<Of>>>>>;

/** An object that only the API has. It refuses unknown fields. Its type is `z.output` of the result. */
export function shape<const Of extends Readonly<Record<string, Described>>>(fields: Of): Shape<Of> {
  return objectOf(fields, {});
}

/** Like {@linkcode shape}, but a field without words has those of its comment in the type `model`. */
export function modelShape<const Of extends Fields>(model: string, fields: Of): Shape<Of> {
  return objectOf(fields, { model });
}

/** Names a schema, so that the document contains it only once. */
export function named<T>(id: string, schema: z.ZodType<T>): z.ZodType<T> {
  notes.add(schema, { ...notes.get(schema), id });
  return schema;
}

function objectOf<Of extends Fields>(fields: Of, more: Notes): Shape<Of> {
  const schemas: Record<string, z.ZodType> = {};
  const words: Record<string, string> = {};
  for (const [name, field] of Object.entries(fields)) {
    if (field instanceof z.ZodType) schemas[name] = field;
    else [schemas[name], words[name]] = field;
  }
  const schema: z.ZodType = z.strictObject(schemas);
  notes.add(schema, { ...more, words });
  // The compiler cannot follow the loop.
  return schema as Shape<Of>;
}
