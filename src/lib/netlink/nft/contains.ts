import { AttributeReader } from "../attribute_reader.ts";

/** An attribute of a message. */
interface Attribute {
  readonly type: number;
  readonly isNest: boolean;
  readonly value: Uint8Array;
}

/**
 * Whether the kernel's message has every attribute of a request, with the same value and as many times. Further
 * attributes (handles, counts) are ignored. A missing attribute counts as zero, because the kernel leaves out some
 * that are zero.
 *
 * @param request from `AttributeWriter`, with flagged nests
 * @throws {DecodeError}
 */
export function hasAttributes(message: Uint8Array, request: Uint8Array): boolean {
  const [found, wanted] = [readAttributes(message), readAttributes(request)];
  return wanted.every(({ type, isNest, value }, place) => {
    const ofType = ({ type: other }: Attribute) => other === type;
    const alike = found.filter(ofType);
    if (alike.length === 0) return value.every((byte) => byte === 0);
    if (alike.length !== wanted.filter(ofType).length) return false;
    // In a list, compare with the attribute at the same place.
    const one = alike[wanted.slice(0, place).filter(ofType).length]?.value ?? new Uint8Array();
    if (isNest) return hasAttributes(one, value);
    return one.length === value.length && one.every((byte, offset) => byte === value[offset]);
  });
}

function readAttributes(bytes: Uint8Array): Attribute[] {
  const attributes: Attribute[] = [];
  const reader = new AttributeReader(bytes, 0);
  while (reader.next()) {
    attributes.push({ type: reader.type, isNest: reader.isNest, value: reader.bytes() });
  }
  return attributes;
}
