/** `00` … `ff`: a table, because each look at a host can format thousands of neighbours' addresses. */
const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

/** An Ethernet address as lower-case text, `02:00:0a:40:00:02`. */
export type MacText = string;

/**
 * Text of 6 bytes.
 *
 * @throws {RangeError} when there are not 6
 */
export function formatMac(bytes: Uint8Array): MacText {
  if (bytes.length !== 6) {
    throw new RangeError(`Cannot format MAC address: expected 6 bytes, got ${bytes.length}`);
  }
  let text = "";
  for (const byte of bytes) text += text === "" ? HEX[byte] : `:${HEX[byte]}`;
  return text;
}

/**
 * 6 bytes from text in either case.
 *
 * @throws {TypeError} when `text` is not six pairs of digits with colons between
 */
export function parseMac(text: string): Uint8Array<ArrayBuffer> {
  if (!/^[0-9a-fA-F]{2}(:[0-9a-fA-F]{2}){5}$/.test(text)) {
    throw new TypeError(
      `Cannot parse MAC address: ${JSON.stringify(text)} is not xx:xx:xx:xx:xx:xx`,
    );
  }
  const bytes = new Uint8Array(6);
  for (let index = 0; index < 6; index++) {
    bytes[index] = (hexDigit(text, index * 3) << 4) | hexDigit(text, index * 3 + 1);
  }
  return bytes;
}

/** Value of a character that is known to be a hexadecimal digit. */
function hexDigit(text: string, index: number): number {
  const code = text.charCodeAt(index);
  return code <= 57 ? code - 48 : (code | 32) - 87;
}

/** Whether the address can belong to one interface: not a group address, not all zero. */
export function isUnicastMac(bytes: Uint8Array): boolean {
  return ((bytes[0] ?? 1) & 1) === 0 && bytes.some((byte) => byte !== 0);
}
