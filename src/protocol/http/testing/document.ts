// The entry of the folder lacks this, so that a worker does not load it.
export { hasEtag, openApiDocument } from "../document.ts";

/** Where the document has a field or a parameter without a description. */
export function undescribed(document: unknown, at = ""): string[] {
  if (typeof document !== "object" || document === null) return [];
  const isList = /\/(properties|parameters)$/.test(at);
  return Object.entries(document).flatMap(([key, value]) => [
    ...(isList && !value.description ? [`${at}/${value.in ? value.name : key}`] : []),
    ...undescribed(value, `${at}/${key}`),
  ]);
}
