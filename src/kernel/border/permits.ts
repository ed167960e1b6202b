import { Cidr } from "../../base/mod.ts";
import type { PortRange } from "../../model/mod.ts";
import type { Permit } from "../round/mod.ts";

const ALL_PORTS: readonly PortRange[] = [{ first: 1, last: 65_535 }];

/** What two lists without names both allow. The rules of the first count it. Pure. */
export function permitsOfBoth(some: readonly Permit[], others: readonly Permit[]): Permit[] {
  const parse = (permit: Permit) => {
    const { prefix } = permit.end;
    return { permit, prefix: prefix === undefined ? null : Cidr.parse(prefix) };
  };
  const parsed = others.map(parse);
  return some.map(parse).flatMap((one) =>
    parsed.flatMap((other) => {
      if (one.prefix && other.prefix && !one.prefix.overlaps(other.prefix)) return [];
      const isNarrower = (one.prefix?.prefixLength ?? -1) > (other.prefix?.prefixLength ?? -1);
      const { end } = (isNarrower ? one : other).permit;
      const service = serviceOfBoth(one.permit, other.permit);
      if (service === null) return [];
      return [{ ...one.permit, end, protocol: service.protocol, ports: service.ports }];
    })
  );
}

function serviceOfBoth(one: Permit, other: Permit): Pick<Permit, "protocol" | "ports"> | null {
  if (one.protocol === "any") return other;
  if (other.protocol === "any") return one;
  if (one.protocol !== other.protocol) return null;
  if (one.ports.length === 0) return other;
  const ports = (other.ports.length === 0 ? ALL_PORTS : other.ports).flatMap((range) =>
    one.ports.map(({ first, last }) => (
      { first: Math.max(first, range.first), last: Math.min(last, range.last) }
    ))
  ).filter(({ first, last }) => first <= last);
  return ports.length === 0 ? null : { protocol: one.protocol, ports };
}
