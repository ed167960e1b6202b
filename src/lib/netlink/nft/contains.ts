import { AttributeReader } from "../attribute_reader.ts";

/**
 * Whether the kernel's message has every attribute of a request, with the same value and as many times. Further
 * attributes (handles, counts) are ignored. A missing attribute counts as zero, because the kernel leaves out some
 * that are zero.
 *
 * @param request from `AttributeWriter`, with flagged nests
 * @throws {DecodeError}
 */
export function hasAttributes(message: Uint8Array, request: Uint8Array): boolean {
  return hasAll(new AttributeReader(message, 0), new AttributeReader(request, 0));
}

function hasAll(found: AttributeReader, wanted: AttributeReader): boolean {
  const types: number[] = [];
  for (const reader = wanted.fork(); reader.next();) {
    if (types.includes(reader.type)) continue;
    types.push(reader.type);
    if (!hasAllOfType(found.fork(), wanted.fork(), reader.type)) return false;
  }
  return true;
}

/** In a list, each attribute is compared with the one at the same place. */
function hasAllOfType(found: AttributeReader, wanted: AttributeReader, type: number): boolean {
  let hasMore = seek(found, type);
  const isLeftOut = !hasMore;
  while (seek(wanted, type)) {
    const isSame = isLeftOut
      ? wanted.bytes().every((byte) => byte === 0)
      : hasMore && (wanted.isNest ? hasAll(found.nest(), wanted.nest()) : found.hasValueOf(wanted));
    if (!isSame) return false;
    hasMore = seek(found, type);
  }
  return !hasMore;
}

/** Goes to the next attribute of a type; false if there is none. */
export function seek(reader: AttributeReader, type: number): boolean {
  while (reader.next()) if (reader.type === type) return true;
  return false;
}
