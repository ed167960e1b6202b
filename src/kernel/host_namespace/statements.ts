/** Parts of rules that the features share. */
import {
  conntrackDirection,
  conntrackState,
  conntrackStatus,
  IPPROTO,
  type NftField,
  type NftRule,
  type NftSet,
  type NftStatement,
  packetField,
} from "../../lib/netlink/mod.ts";

const { ctDirection, ctState, ctStatus } = packetField;

/** A newer `nft` would not load a saved set named `vxlan`: that is one of its keywords. */
const VXLAN_PORTS = "vxlan_ports";

/** The packet goes to a port of {@linkcode vxlanPortSet}. */
export const TO_VXLAN: NftRule = withVxlanPort(packetField.thDport);

/** The packet comes from one of them. */
export const FROM_VXLAN: NftRule = withVxlanPort(packetField.thSport);

/** The packet begins a connection. */
export const IS_NEW: NftStatement = { field: ctState, hasAnyOf: conntrackState.new };

/** It is a later packet of a connection. */
export const IS_ANSWER: NftStatement = {
  field: ctState,
  hasAnyOf: conntrackState.established | conntrackState.related,
};

/** It comes from the side that has begun its connection. */
export const IS_ORIGINAL: NftStatement = { field: ctDirection, is: conntrackDirection.original };

/** Its connection goes to a published port, a Service, a NodePort or a hostPort. */
export const IS_TRANSLATED: NftStatement = { field: ctStatus, hasAnyOf: conntrackStatus.dnat };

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

/** The UDP ports of VXLAN devices and of the carrier. They trust a packet for the address of a host. */
export function vxlanPortSet(ports: readonly number[]): NftSet {
  const elements = ports.map((port) => [port]);
  return { name: VXLAN_PORTS, key: ["inet_service"], counting: false, elements };
}

function withVxlanPort(port: NftField): NftRule {
  return [{ field: packetField.l4proto, is: IPPROTO.udp }, { fields: [port], in: VXLAN_PORTS }];
}
