/**
 * The table in the gateway's namespace. It translates addresses, and drops what it does not accept. The files in `rules` add to it.
 *
 * No workload can pose as another one: the namespace has a route to each workload's addresses, and its kernel drops
 * packets that come from elsewhere (`rp_filter`).
 */
import { IpAddress } from "../../base/mod.ts";
import { conntrackState, type NftTable, packetField } from "../../lib/netlink/mod.ts";
import { HOOKS } from "../access/mod.ts";
import { IS_ANSWER, IS_TRANSLATED, TO_VXLAN, vxlanPortSet } from "../host_namespace/mod.ts";
import { type DesiredGateway, translated } from "./desired.ts";
import { familyOf, setIn } from "./families/family.ts";
import { ipv6GatewayRules, refuse } from "./rules/ipv6_rules.ts";
import { metadataRefusals } from "./rules/metadata_rules.ts";
import { networkRules } from "./rules/network_rules.ts";
import { gatewayPort, UPLINK } from "./names.ts";
import {
  CHOOSE_BUCKET,
  INGRESS,
  ingressElements,
  PORT_AND_BUCKET,
  PUBLISHED,
  publishedElements,
} from "./port_maps.ts";
import { tunnelRules } from "./rules/tunnel_rules.ts";

const { iifname, l4proto, oifname, thDport } = packetField;

/** The table in the gateway's namespace. `withOtherWayOut`: ids of workloads that keep their default route. */
export function gatewayTable(
  desired: DesiredGateway,
  withOtherWayOut: ReadonlySet<string>,
): NftTable {
  const family = familyOf(desired);
  const [published, ingress] = [setIn(family, PUBLISHED), setIn(family, INGRESS)];
  const inKernel = translated(desired);
  const { workloads, vxlanPorts } = inKernel;
  const tunnel = tunnelRules(inKernel);
  const ipv6 = ipv6GatewayRules(desired);
  const networks = networkRules(desired.networks ?? []);
  // Conntrack does not follow the types of neighbour discovery, whatever their destination.
  const untranslated = conntrackState.invalid |
    (family.version === 6 ? conntrackState.untracked : 0);
  const fromUplink = { field: iifname, is: UPLINK };
  const toUplink = { field: oifname, is: UPLINK };
  return {
    ...family.table,
    sets: [
      { ...published, counting: false, elements: publishedElements(workloads) },
      { ...ingress, counting: false, elements: ingressElements(workloads) },
      ...tunnel.sets,
      ...networks.sets,
      ...ipv6.sets,
      vxlanPortSet(vxlanPorts),
      {
        name: "with_way_out",
        key: [family.addressType],
        counting: false,
        elements: workloads.filter(({ hasWayOut }) => hasWayOut).flatMap(({ addresses }) =>
          addresses.slice(0, 1).map((address) => [IpAddress.parse(address)])
        ),
      },
      {
        name: "with_other_way_out",
        key: ["ifname"],
        counting: false,
        elements: workloads.filter(({ id }) => withOtherWayOut.has(id)).map(({ id }) => [
          gatewayPort(id),
        ]),
      },
    ],
    chains: [
      ...ipv6.chains,
      ...tunnel.chains,
      {
        ...HOOKS.gateway.prerouting,
        rules: [
          ...tunnel.prerouting,
          [fromUplink, { dnat: { fields: [l4proto, thDport], map: published } }],
          [fromUplink, CHOOSE_BUCKET, { dnat: { fields: PORT_AND_BUCKET, map: ingress } }],
        ],
      },
      {
        ...HOOKS.gateway.forward,
        rules: [
          ...tunnel.forward,
          [toUplink, ...TO_VXLAN, "drop"],
          ...networks.refusing,
          [IS_ANSWER, "accept"],
          // The kernel does not translate such a packet: it would leave with the workload's address.
          [{ field: packetField.ctState, hasAnyOf: untranslated }, "drop"],
          [fromUplink, IS_TRANSLATED, "accept"],
          ...(family.version === 4 ? metadataRefusals(desired.openMetadata) : []),
          ...networks.vouching,
          [toUplink, { fields: [family.saddr], in: "with_way_out" }, "accept"],
          ...refuse(family, [{ field: iifname, isNot: UPLINK }], "admin-prohibited"),
        ],
      },
      {
        ...HOOKS.gateway.postrouting,
        rules: [
          [toUplink, "masquerade"],
          ...networks.postrouting,
          [
            { fields: [oifname], in: "with_other_way_out" },
            { snat: { address: family.gatewayAddress } },
          ],
        ],
      },
    ],
  };
}
