import * as z from "zod";
import { assert } from "../../base/mod.ts";
import { notes } from "./shape.ts";

/**
 * A request that also takes the other fields of an answer, so that a program can write back what it has read. Such a
 * field is refused in a body that is no answer, because its sender expects it to take effect.
 *
 * @param mark the field by which an answer is recognized; null: nobody could expect an effect of its other fields
 */
export function takingBack<Request>(
  request: z.ZodType<Request>,
  answer: z.ZodType,
  mark: string | null = "revision",
): z.ZodType<Request> {
  assert(request instanceof z.ZodObject && answer instanceof z.ZodObject, "both are objects");
  const others = Object.keys(answer.shape).filter((name) => !Object.hasOwn(request.shape, name));
  const each = <Value>(valueOf: (name: string) => Value) =>
    Object.fromEntries(others.map((name) => [name, valueOf(name)]));
  const answered = (name: string) =>
    z.optional(answer.shape[name]).register(notes, { readOnly: true });
  const schema: z.ZodType = z.strictObject({ ...request.shape, ...each(answered) })
    .superRefine((body: Readonly<Record<string, unknown>>, context) => {
      if (mark === null || body[mark] !== undefined) return;
      for (const name of others.filter((one) => body[one] !== undefined)) {
        const message = "This field cannot be set or changed by this request. Omit it";
        context.addIssue({ code: "custom", path: [name], message });
      }
    });
  const { words, ...rest } = notes.get(request) ?? {};
  notes.add(schema, {
    ...rest,
    words: {
      ...words,
      ...each(() => "Accepted so that a response can be sent back unchanged. It has no effect."),
    },
  });
  // Handlers do not see the other fields.
  return schema as z.ZodType<Request>;
}
