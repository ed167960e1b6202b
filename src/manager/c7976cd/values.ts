/**
 * The values that c7976cd accepted, in the form in which it kept them. Today's checks are not used, because a value that
 * they come to accept would turn a rejected entry into a change.
 */
import { Cidr, IpAddress, isObject } from "../../base/mod.ts";

/** Ends a command before its first change. Its message is the code of the rejection. */
export class Refused extends Error {
  override name = "Refused";
}

/** @throws {Refused} with the code as its message, unless the condition holds */
export function need(condition: unknown, code = "invalid-value"): asserts condition {
  if (!condition) throw new Refused(code);
}

export type OldCheck<Value> = (value: unknown) => Value;
type Checks = Readonly<Record<string, OldCheck<unknown>>>;
type Checked<Fields extends Checks> = { readonly [Key in keyof Fields]: ReturnType<Fields[Key]> };

export function object<Required extends Checks, Optional extends Checks>(
  required: Required,
  optional: Optional,
): OldCheck<Checked<Required> & Partial<Checked<Optional>>> {
  const known = new Map(Object.entries<OldCheck<unknown>>({ ...required, ...optional }));
  return (value) => {
    need(isObject(value) && Object.keys(required).every((key) => Object.hasOwn(value, key)));
    const entries = Object.entries(value).map(([key, member]) => {
      const check = known.get(key);
      need(check !== undefined);
      return [key, check(member)];
    });
    return Object.fromEntries(entries);
  };
}

export function array<Item>(
  item: OldCheck<Item>,
  min: number,
  max: number,
): OldCheck<readonly Item[]> {
  return (value) => {
    need(Array.isArray(value) && value.length >= min && value.length <= max);
    return value.map((part) => item(part));
  };
}

export function integer(min: number, max = Number.MAX_SAFE_INTEGER): OldCheck<number> {
  return (value) => {
    need(typeof value === "number" && Number.isSafeInteger(value) && value >= min && value <= max);
    return value;
  };
}

export function text(min: number, max: number): OldCheck<string> {
  return (value) => {
    need(typeof value === "string" && value.length >= min && value.length <= max);
    return value;
  };
}

export function pattern(expression: RegExp): OldCheck<string> {
  return (value) => {
    need(typeof value === "string" && expression.test(value));
    return value;
  };
}

export function nullable<Value>(check: OldCheck<Value>): OldCheck<Value | null> {
  return (value) => value === null ? null : check(value);
}

const ID = /^[a-z2-7]{25}[aeimquy4]$/;
/** Prefixes that no subnet may overlap. */
const UNUSABLE = ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3"];

export const time: OldCheck<number> = integer(0, 8.64e15);
export const id: OldCheck<string> = pattern(ID);
export const name: OldCheck<string> = pattern(
  /^(?![a-z2-7]{26}$)[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/,
);

export const hostname: OldCheck<string> = (value) => {
  const checked = pattern(/^[A-Za-z0-9]([A-Za-z0-9._-]{0,251}[A-Za-z0-9])?$/)(value);
  need(!ID.test(checked.toLowerCase()));
  return checked;
};

export const labels: OldCheck<Readonly<Record<string, string>>> = (value) => {
  need(isObject(value) && Object.keys(value).length <= 64 && !Object.hasOwn(value, "__proto__"));
  const entries = Object.entries(value);
  return Object.fromEntries(entries.map(([key, one]) => [text(1, 256)(key), text(0, 256)(one)]));
};

/** Unicast, not zero, and not one of those with which hosts checked their paths. */
export const mac: OldCheck<string> = (value) => {
  const checked = pattern(/^[0-9a-f][02468ace](:[0-9a-f]{2}){5}$/i)(value).toLowerCase();
  need(checked !== "00:00:00:00:00:00" && !checked.startsWith("06:41:47:50:"));
  return checked;
};

export const overlayAddress: OldCheck<string> = (value) => {
  const address = parseAddress(value);
  need(address.family === 4);
  return address.toString();
};

export const vtepAddress: OldCheck<string> = (value) => parseHost(value).toString();

export const controlAddress: OldCheck<string> = (value) => {
  const [, ipv6, ipv4, port] =
    /^(?:\[([0-9a-fA-F:.]+)\]|([0-9.]+)):([1-9][0-9]{0,4})$/.exec(text(1, Infinity)(value)) ?? [];
  const host = parseHost(ipv6 ?? ipv4);
  need(Number(port) <= 65535 && (host.family === 6) === (ipv6 !== undefined));
  return host.family === 6 ? `[${host}]:${port}` : `${host}:${port}`;
};

export const route: OldCheck<string> = (value) => {
  const prefix = parsePrefix(value);
  need(prefix.prefixLength > 0);
  return prefix.toString();
};

export function subnet(longest: number): OldCheck<string> {
  return (value) => {
    const prefix = parsePrefix(value);
    need(!String(value).includes(":"));
    need(prefix.prefixLength >= 8 && prefix.prefixLength <= longest);
    need(!UNUSABLE.some((unusable) => prefix.overlaps(Cidr.parse(unusable))));
    return prefix.toString();
  };
}

/** A list of texts, sorted, each once. */
export function sortedSet(item: OldCheck<string>, max: number): OldCheck<readonly string[]> {
  return (value) => [...new Set(array(item, 0, max)(value))].sort();
}

function parseAddress(value: unknown): IpAddress {
  need(typeof value === "string");
  try {
    return IpAddress.parse(value);
  } catch {
    throw new Refused("invalid-value");
  }
}

function parseHost(value: unknown): IpAddress {
  const address = parseAddress(value);
  const [first = 0] = address.toBytes();
  need(address.value !== 0n && (address.family === 4 ? first < 224 : first !== 0xff));
  return address;
}

function parsePrefix(value: unknown): Cidr {
  const [, host, length] = /^([^/]*)\/(0|[1-9][0-9]{0,2})$/.exec(text(1, Infinity)(value)) ?? [];
  const address = parseAddress(host);
  need(Number(length) <= (address.family === 4 ? 32 : 128));
  const prefix = Cidr.containing(address, Number(length));
  need(prefix.address.equals(address));
  return prefix;
}
