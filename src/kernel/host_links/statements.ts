/** Parts of rules that the chains of the host's links share. */
import {
  type NftField,
  type NftRule,
  type NftSetId,
  type NftStatement,
  packetField,
} from "../../lib/netlink/mod.ts";
import { PROTOCOLS } from "../gateway/mod.ts";

/** UDP ports of VXLAN devices and of the carrier. They trust a packet for the address of a host. */
export const VXLAN_PORTS: NftSetId = { name: "vxlan", key: ["inet_service"] };

/** The packet goes to one of {@linkcode VXLAN_PORTS}. */
export const TO_VXLAN: NftRule = withVxlanPort(packetField.thDport);

/** The packet comes from one of them. */
export const FROM_VXLAN: NftRule = withVxlanPort(packetField.thSport);

/** Tells the sender at once. */
export const REFUSE: NftStatement = { reject: "admin-prohibited" };

/** The packet came in by this interface. */
export function from(name: string): NftStatement {
  return { field: packetField.iifname, is: name };
}

/** The packet leaves by this interface. */
export function to(name: string): NftStatement {
  return { field: packetField.oifname, is: name };
}

function withVxlanPort(port: NftField): NftRule {
  return [{ field: packetField.l4proto, is: PROTOCOLS.udp }, {
    fields: [port],
    in: VXLAN_PORTS.name,
  }];
}
