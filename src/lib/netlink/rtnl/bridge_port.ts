import type { AttributeReader, Filling } from "../attribute_reader.ts";
import { AttributeWriter } from "../attribute_writer.ts";
import { AF_BRIDGE, NLM_F_ACK, NLM_F_REQUEST } from "../constants.ts";
import type { Request } from "../request.ts";
import * as c from "./constants.ts";
import { encodeIfinfomsg } from "./ifinfomsg.ts";

/** How a bridge treats one of its ports. */
export interface BridgePort {
  /** Learn the source addresses of received frames. This lets senders forge FDB entries. */
  readonly learning: boolean;
  /** Send frames with an unknown destination to this port. */
  readonly unicastFlood: boolean;
  /** Send frames with an unknown multicast group to this port. */
  readonly multicastFlood: boolean;
  /** Send broadcasts to this port. */
  readonly broadcastFlood: boolean;
  /** Answer ARP requests to this port from the neighbour table of the bridge. */
  readonly neighbourSuppression: boolean;
  /** Forward nothing between this port and other isolated ports. */
  readonly isolated: boolean;
}

/** The attributes in the order in which iproute2 sends them. */
const FLAGS: readonly (readonly [keyof BridgePort, number])[] = [
  ["unicastFlood", c.IFLA_BRPORT_UNICAST_FLOOD],
  ["multicastFlood", c.IFLA_BRPORT_MCAST_FLOOD],
  ["broadcastFlood", c.IFLA_BRPORT_BCAST_FLOOD],
  ["learning", c.IFLA_BRPORT_LEARNING],
  ["neighbourSuppression", c.IFLA_BRPORT_NEIGH_SUPPRESS],
  ["isolated", c.IFLA_BRPORT_ISOLATED],
];

/**
 * Sets flags of a bridge's port; omitted flags stay as they are.
 *
 * @param index ifindex of the port, not of the bridge
 * @throws {RangeError}
 */
export function setBridgePort(index: number, changes: Partial<BridgePort>): Request {
  const writer = new AttributeWriter(encodeIfinfomsg({ family: AF_BRIDGE, index }));
  // Without `NLA_F_NESTED` the kernel answers EINVAL and gives no reason.
  writer.flaggedNest(c.IFLA_PROTINFO, () => {
    for (const [name, type] of FLAGS) {
      const value = changes[name];
      if (value !== undefined) writer.u8(type, Number(value));
    }
  });
  return {
    describe: () => `set bridge port with ifindex ${index}`,
    type: c.RTM_SETLINK,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: writer.finish(),
  };
}

/**
 * Decodes `IFLA_INFO_SLAVE_DATA` of a link, or `IFLA_PROTINFO` of a bridge's notification.
 *
 * @throws {DecodeError}
 */
export function readBridgePort(reader: AttributeReader): BridgePort {
  const port: Filling<BridgePort> = {
    learning: false,
    unicastFlood: false,
    multicastFlood: false,
    broadcastFlood: false,
    neighbourSuppression: false,
    isolated: false,
  };
  while (reader.next()) {
    for (const [name, type] of FLAGS) {
      if (type === reader.type) port[name] = reader.u8() !== 0;
    }
  }
  return port;
}
