/** How the name and the target of a DNS record are spelled. Pure. */
import { IpAddress, quote } from "../../base/mod.ts";
import { WORKLOAD_DOMAIN } from "../addresses.ts";

/** Limits of the DNS records of one network. */
export const MAX_RECORDS = {
  /** Number of records. */
  network: 2048,
  /** Their size as JSON. One log entry must hold all of them. */
  bytes: 256 * 1024,
  /** Addresses in one record. */
  addresses: 16,
  /** Records in a chain, each pointing to the next. */
  chain: 8,
} as const;

/** Maximum length of a name, and of a name in a target. */
export const MAX_RECORD_NAME_LENGTH = 253;
const LABEL = /^[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?$/;
/** The domains that the name server or the C library answers without looking at records. */
const RESERVED_DOMAINS = [WORKLOAD_DOMAIN, "in-addr.arpa", "ip6.arpa", "localhost"];

/** Whether a record's name is a wildcard. */
export function isWildcard(name: string): boolean {
  return name.startsWith("*.");
}

/** Whether an item of a target is meant as an address. The last label of a name is never a number (RFC 3696, section 2). */
export function isAddressTarget(text: string): boolean {
  return /:|\.\d+$/.test(text);
}

/** The stored form of a record's name. @throws {SyntaxError} */
export function parseRecordName(text: string): string {
  const name = normalize(text);
  const domain = isWildcard(name) ? name.slice(2) : name;
  if (domain.includes("*") || name.startsWith(".")) {
    throw new SyntaxError(
      `${quote(text)} is not a valid wildcard. Write * as the first label of a domain, ` +
        "as in *.shop.example",
    );
  }
  if (/^[\d.]+$/.test(domain) || /^[\da-f]*:[\da-f]*:/.test(domain)) {
    throw new SyntaxError(`${quote(text)} looks like an address, but a record needs a DNS name`);
  }
  requireDnsName(text, domain, name.length);
  const reserved = RESERVED_DOMAINS.find((one) => `.${domain}`.endsWith(`.${one}`));
  if (reserved === undefined) return name;
  throw new SyntaxError(`${quote(text)} is in the reserved domain ${reserved}. Use another name`);
}

/** The stored form of a record's target: distinct addresses in a fixed order, or one name. @throws {SyntaxError} */
export function parseRecordTarget(texts: readonly string[]): readonly string[] {
  const items = [...new Set(texts.map(parseTargetItem))].sort();
  if (items.length > 1 && !items.every(isAddressTarget)) {
    throw new SyntaxError(
      "A record points either to addresses or to one name. " +
        "To point to several workloads, give them the same alias",
    );
  }
  if (items.length >= 1 && items.length <= MAX_RECORDS.addresses) return items;
  throw new SyntaxError(
    `A record needs a name or 1 to ${MAX_RECORDS.addresses} addresses, but has ${items.length}`,
  );
}

function parseTargetItem(text: string): string {
  const item = normalize(text);
  if (isAddressTarget(item) || item.includes("/")) {
    try {
      return `${IpAddress.parse(item)}`;
    } catch {
      throw new SyntaxError(
        `${quote(text)} is not an IP address or a name. Omit any scheme, port or prefix length`,
      );
    }
  }
  if (item.includes("*")) throw new SyntaxError("The target of a record cannot be a wildcard");
  const suffix = `.${WORKLOAD_DOMAIN}`;
  const name = item.endsWith(suffix) ? item.slice(0, -suffix.length) : item;
  requireDnsName(text, name, name.length);
  return name;
}

function normalize(text: string): string {
  return text.toLowerCase().replace(/\.$/, "");
}

function requireDnsName(text: string, name: string, length: number): void {
  const refuse = (advice: string): never => {
    throw new SyntaxError(`${quote(text)} is not a valid DNS name. ${advice}`);
  };
  if (/[:/]/.test(name)) refuse("Omit any scheme, port or path");
  if (/[^ -~]/.test(name)) refuse("Write an international name in its ASCII form (xn--)");
  if (length > MAX_RECORD_NAME_LENGTH) {
    refuse(`A name has at most ${MAX_RECORD_NAME_LENGTH} characters`);
  }
  if (!name.split(".").every((label) => LABEL.test(label))) {
    refuse("Each label has 1 to 63 letters, digits, underscores and inner hyphens");
  }
  if (isAddressTarget(name)) refuse("Its last label cannot be a number");
}
