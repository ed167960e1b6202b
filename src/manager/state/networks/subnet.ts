import { Cidr } from "../../../base/mod.ts";
import { MAX_AVOIDED } from "../../../protocol/mod.ts";
import { array, type Check } from "../check.ts";
import { rejectValue } from "../rejected.ts";
import { prefix } from "../validate.ts";

/** Prefixes that ordinary hosts cannot use, from IANA's registry of special IPv4 addresses (RFC 6890). */
const UNUSABLE: readonly (readonly [Cidr, string])[] = [
  [Cidr.parse("0.0.0.0/8"), "this network"],
  [Cidr.parse("127.0.0.0/8"), "loopback"],
  [Cidr.parse("169.254.0.0/16"), "link-local"],
  [Cidr.parse("224.0.0.0/4"), "multicast"],
  [Cidr.parse("240.0.0.0/4"), "reserved"],
];

/** An IPv4 prefix for workloads, its length in `shortest` … `longest`, in canonical text. */
export function subnet(shortest: number, longest: number): Check<string> {
  return (value, at) => {
    if (typeof value === "string" && value.includes(":")) {
      rejectValue(at, "This must be an IPv4 prefix. A network's IPv6 prefix is set separately");
    }
    const checked = Cidr.parse(prefix(value, at));
    if (checked.prefixLength < shortest) {
      rejectValue(at, `${checked} is too large: the minimum prefix length is /${shortest}`);
    }
    if (checked.prefixLength > longest) {
      const reason = longest === 29 ? ", because three addresses in each subnet are reserved" : "";
      rejectValue(at, `${checked} is too small: the maximum prefix length is /${longest}${reason}`);
    }
    for (const [unusable, what] of UNUSABLE) {
      if (checked.overlaps(unusable)) {
        rejectValue(at, `${checked} overlaps ${unusable} (${what}): hosts cannot use it`);
      }
    }
    return checked.toString();
  };
}

/** The prefixes that an automatic subnet avoids. */
export const avoid: Check<readonly string[]> = array(
  (value, at) => {
    const checked = prefix(value, at);
    return checked.includes(":") ? rejectValue(at, "This must be an IPv4 prefix") : checked;
  },
  1,
  MAX_AVOIDED,
);

/** Where workloads can have IPv6 addresses: global unicast (RFC 4291) and unique local (RFC 4193). */
const USABLE_6 = [Cidr.parse("2000::/3"), Cidr.parse("fd00::/8")];

/** Parts of these with a meaning of their own, from IANA's registry of special IPv6 addresses. */
const UNUSABLE_6: readonly (readonly [Cidr, string])[] = [
  [Cidr.parse("2001::/23"), "protocol assignments, such as Teredo"],
  [Cidr.parse("2002::/16"), "6to4"],
];

/** An IPv6 prefix for workloads, in canonical text. */
export const subnet6: Check<string> = (value, at) => {
  if (typeof value === "string" && !value.includes(":")) {
    rejectValue(at, "This must be an IPv6 prefix, such as fd12:3456:789a:1::/64");
  }
  const checked = Cidr.parse(prefix(value, at));
  if (checked.prefixLength !== 64) {
    rejectValue(
      at,
      `${checked} is not a /64, which is the required size for a network's IPv6 prefix`,
    );
  }
  if (!USABLE_6.some((usable) => usable.overlaps(checked))) {
    rejectValue(at, `${checked} is neither unique local (fd00::/8) nor global (2000::/3)`);
  }
  for (const [unusable, what] of UNUSABLE_6) {
    if (checked.overlaps(unusable)) {
      rejectValue(at, `${checked} overlaps ${unusable} (${what}): hosts cannot use it`);
    }
  }
  return checked.toString();
};
