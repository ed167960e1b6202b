/** The part of the border's table that drops the packets of banned clients, also on open connections. Pure. */
import { Cidr, type IpAddress, type IpFamily } from "../../base/mod.ts";
import { netmask, type NftRule, type NftSet } from "../../lib/netlink/mod.ts";
import type { DesiredBorder } from "../round/mod.ts";
import { ENDS, type Subject } from "./lookups.ts";

/** For each network and family: a set of its workloads, and a set with a rule for each length of the banned prefixes. */
export function planBans(
  subjects: readonly Subject[],
  bans: DesiredBorder["bans"] = {},
): { readonly sets: readonly NftSet[]; readonly rules: readonly NftRule[] } {
  const [sets, rules]: [NftSet[], NftRule[]] = [[], []];
  const addSet = (name: string, family: IpFamily, addresses: readonly IpAddress[]): string => {
    sets.push({
      name,
      key: [`ipv${family}_addr`],
      counting: false,
      elements: addresses.map((one) => [one]),
    });
    return name;
  };
  const { inner, outer } = ENDS.ingress;
  for (const [place, [networkId, texts]] of Object.entries(bans).entries()) {
    const own = subjects.filter(({ bannedBy }) => bannedBy?.includes(networkId)).map((
      { address },
    ) => address);
    for (const [family, prefixes] of Map.groupBy(texts.map(Cidr.parse), (one) => one.family)) {
      const servers = addSet(
        `banning${place}_ip${family}`,
        family,
        own.filter((one) => one.family === family),
      );
      for (const [length, [first, ...others]] of Map.groupBy(prefixes, (one) => one.prefixLength)) {
        if (first === undefined) continue;
        const clients = addSet(
          `banned${place}_ip${family}_${length}`,
          family,
          [first, ...others].map((one) => one.address),
        );
        rules.push([
          { fields: [inner[family]], in: servers },
          { fields: [{ ...outer[family], mask: netmask(first) }], in: clients },
          "drop",
        ]);
      }
    }
  }
  return { sets, rules };
}
