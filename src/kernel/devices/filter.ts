/**
 * The filter of a tunnel's namespace. Pure.
 *
 * It also gives packets the mark without which the device range has no route. If the table is flushed, nothing is routed into
 * the tunnel, and the reverse-path check drops all that comes out of it. So it fails closed, even without an agent.
 */
import { IpAddress } from "../../base/mod.ts";
import {
  conntrackDirection,
  type NftSet,
  type NftStatement,
  type NftTable,
  type NftTableId,
  packetField,
} from "../../lib/netlink/mod.ts";
import { HOOKS } from "../access/mod.ts";
import { from, to } from "../host_namespace/mod.ts";
import { DEVICE_LINK, DEVICE_UPLINK } from "../round/mod.ts";

/** The table in the tunnel's namespace. */
export const DEVICE_TABLE: NftTableId = { family: "ip", name: "agent_devices" };

/** The addresses of the devices that have access. */
export const VALID: NftSet = {
  name: "valid",
  key: ["ipv4_addr"],
  counting: false,
  isExpiring: true,
  elements: [],
};

/** The mark of packets that the filter has seen, and the number of their routing table. */
export const FILTERED = 1;

/** Every packet is looked up, so removing an element also cuts open connections. */
export function deviceTable(nameServer: string): NftTable {
  const { ipSaddr, ipDaddr, ctDirection, metaMark } = packetField;
  const { prerouting, input, forward, postrouting } = HOOKS.devices;
  const isReply: NftStatement = { field: ctDirection, is: conntrackDirection.reply };
  return {
    ...DEVICE_TABLE,
    sets: [VALID],
    chains: [
      { ...prerouting, rules: [[{ set: metaMark, to: FILTERED }]] },
      { ...input, rules: [[from(DEVICE_LINK), "drop"]] },
      {
        ...forward,
        rules: [
          [from(DEVICE_LINK), to(DEVICE_UPLINK), { fields: [ipSaddr], in: VALID.name }, "accept"],
          [
            from(DEVICE_UPLINK),
            to(DEVICE_LINK),
            { fields: [ipDaddr], in: VALID.name },
            isReply,
            "accept",
          ],
        ],
      },
      // The name server answers only the endpoints of its host.
      {
        ...postrouting,
        rules: [[{ field: ipDaddr, is: IpAddress.parse(nameServer) }, "masquerade"]],
      },
    ],
  };
}
