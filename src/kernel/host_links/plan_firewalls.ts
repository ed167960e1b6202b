/** What other programs' firewalls have to let pass for the host's links. Our own table has decided before them. Pure. */
import { Cidr } from "../../base/mod.ts";
import type { ForwardRule } from "../../lib/netlink/mod.ts";
import { mergePrefixes } from "../filters/prefixes.ts";
import type { FirewallWish } from "../gateway/mod.ts";
import { POD_BRIDGE } from "../names.ts";
import type { HostLink } from "../round/desired.ts";
import { forwards, guardedNames } from "./desired.ts";

/** Maximum number of prefixes in a command. A fault has 1,024 characters. */
const MAX_RICH_RULES = 4;

/**
 * The rules come last in a chain. So the administrator's own rules and those of network policies still count.
 *
 * @param former interfaces that may have rules from earlier
 * @param waysOut interfaces that lead to other hosts
 */
export function planWishes(
  links: readonly HostLink[],
  former: readonly string[],
  waysOut: readonly string[],
): readonly FirewallWish[] {
  const incoming = (name: string): ForwardRule[] => [{ from: name }];
  const passing = (name: string): ForwardRule[] =>
    name === POD_BRIDGE
      // Not to the bridges of Docker, whose containers this chain protects.
      ? [{ to: name }, ...waysOut.map((way) => ({ from: name, to: way }))]
      : [{ to: name }, { from: name }];
  const names = guardedNames(links);
  const all = [...new Set([...names, ...former])];
  const routing = guardedNames(links.filter(forwards));
  return [
    { hook: "input", place: "last", known: all.flatMap(incoming), wanted: names.flatMap(incoming) },
    {
      hook: "forward",
      place: "last",
      known: all.flatMap(passing),
      wanted: routing.flatMap(passing),
    },
  ];
}

/** What to type so that firewalld lets the LANs of these links in. It has such policies only in its permanent settings. */
export function firewalldRemedy(links: readonly HostLink[]): string {
  const permanent = "firewall-cmd --permanent";
  const lans = links.flatMap(({ lans }) => lans).map(({ prefix }) => Cidr.parse(prefix));
  const rules = mergePrefixes(lans, MAX_RICH_RULES)
    .map((lan) => `--add-rich-rule='rule family=ipv4 source address=${lan} accept'`);
  const policy = `${permanent} --policy=agent-lans`;
  const forLans = lans.length === 0 ? [] : [
    `{ ${policy} --get-target 2>/dev/null || ${permanent} --new-policy=agent-lans; }`,
    `${policy} --add-ingress-zone=ANY`,
    `${policy} --add-egress-zone=trusted`,
    `${policy} ${rules.join(" ")}`,
  ];
  return [
    ...guardedNames(links).map((name) => `${permanent} --zone=trusted --change-interface=${name}`),
    ...forLans,
    "firewall-cmd --reload",
  ].join(" && ");
}
