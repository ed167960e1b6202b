import { Cidr } from "../../base/mod.ts";
import { mergePrefixes } from "../filters/mod.ts";
import type { DesiredInterface } from "../round/mod.ts";
import { guardedNames } from "./desired.ts";

/** Maximum number of prefixes in a command. A fault has 1,024 characters. */
const MAX_RICH_RULES = 4;

/** What to type so that firewalld lets the LANs of these links in. It has such policies only in its permanent settings. */
export function firewalldRemedy(links: readonly DesiredInterface[]): string {
  const permanent = "firewall-cmd --permanent";
  const lans = links.flatMap(({ lans }) => lans).filter(({ source }) => source === undefined).map((
    { prefix },
  ) => Cidr.parse(prefix));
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
