/** Goes through the schemas themselves, so that a new field without limits fails. */
import assert from "node:assert/strict";
import * as z from "zod";
import { ACCESS } from "../../protocol/http/mod.ts";
import { CLUSTER_ROUTES } from "./testing/client.ts";

const FORGED = "1\nh9  manager\u202e";

/** Container labels keep their line breaks. Only the discovery socket shows them, as JSON, and the state limits their size. */
const VERBATIM = ["metadata", "metadata/sidecars/0"].flatMap((container) =>
  ["key", "value"].map((part) =>
    `/v1/self/containers /containers/0/${container}/labels/${part}: use lineOfText`
  )
);

/** Every text and list in a schema that lacks a limit, by its path. */
function* unlimited(schema: z.core.$ZodType, path: string): Iterable<string> {
  const accepts = (value: unknown) => z.safeParse(schema, value).success;
  const inner = schema instanceof z.ZodPipe ? schema.out : schema;
  if (inner instanceof z.ZodObject) {
    for (const [key, field] of Object.entries(inner.shape)) {
      yield* unlimited(field, `${path}/${key}`);
    }
  } else if (inner instanceof z.ZodArray) {
    const faults = z.safeParse(schema, Array(1000).fill(true)).error?.issues.length;
    if (faults !== 1) yield `${path}: use listOf`;
    yield* unlimited(inner.element, `${path}/0`);
  } else if (inner instanceof z.ZodRecord) {
    const many = (value: unknown) =>
      Object.fromEntries(Array.from({ length: 1000 }, (_, at) => [`a${at}`, value]));
    const faults = z.safeParse(schema, many(true)).error?.issues.length ?? 0;
    if (accepts(many("")) || faults > 100) yield `${path}: use recordOf`;
    yield* unlimited(inner.keyType, `${path}/key`);
    yield* unlimited(inner.valueType, `${path}/value`);
  } else if (inner instanceof z.ZodUnion) {
    for (const option of inner.options) yield* unlimited(option, path);
  } else if ("unwrap" in inner && typeof inner.unwrap === "function") {
    yield* unlimited(inner.unwrap(), path);
  } else if (accepts({ any: "key" }) || accepts({ any: 1 })) {
    yield `${path}: name its fields`;
  } else if (accepts("a".repeat(20_000)) || z.safeParse(schema, FORGED).data === FORGED) {
    yield `${path}: use lineOfText`;
  }
}

Deno.test("each text that a worker or a stranger sends is one short line, and each list has a limit", () => {
  const routes = CLUSTER_ROUTES.filter(({ access }) =>
    access !== "local-root" &&
    ACCESS[access].callers.some((one) => one === "worker" || one === "anonymous")
  );
  assert.ok(routes.some(({ path }) => path === "/v1/self/report"));
  assert.deepEqual(routes.flatMap(({ path, body }) => [...unlimited(body, `${path} `)]), VERBATIM);
});

Deno.test("a field without a limit is found", () => {
  const body = z.strictObject({ a: z.array(z.string().max(64).nullable()).optional() });
  assert.deepEqual([...unlimited(body, "")], ["/a: use listOf", "/a/0: use lineOfText"]);
  assert.deepEqual([...unlimited(z.record(z.string(), z.string()), "")], [
    ": use recordOf",
    "/key: use lineOfText",
    "/value: use lineOfText",
  ]);
});
