import { isSameJson, type MacText } from "../../base/mod.ts";
import { Connection, findLinkAt, getFdbIdleMs, NetlinkError } from "../../lib/netlink/mod.ts";
import type { NamespaceIdentity } from "../../model/mod.ts";
import { ECHO_ETHER_TYPE, type FrameChannel, type Host, type Namespace } from "../access/mod.ts";
import { FAR_VXLAN_INDEX, sandboxName, VXLAN_INDEX } from "../round/mod.ts";
import { decodeEcho, type EchoFrame, encodeEcho } from "./echo.ts";

/** The VXLAN device for the own site, or that for other sites. */
export type EchoSide = "near" | "far";

const INDEXES: Readonly<Record<EchoSide, number>> = { near: VXLAN_INDEX, far: FAR_VXLAN_INDEX };

/** Sends and receives the echo frames of one network. It follows a sandbox that is made anew, and no call throws for a missing one. */
export class EchoPort {
  readonly #host: Host;
  readonly #name: string;
  readonly #onFrame: (frame: EchoFrame) => void;
  readonly #channels = new Map<EchoSide, FrameChannel>();
  #identity: NamespaceIdentity | null = null;
  #namespace: Namespace | null = null;
  #connection: Connection | null = null;

  constructor(host: Host, networkName: string, onFrame: (frame: EchoFrame) => void) {
    this.#host = host;
    this.#name = sandboxName(networkName);
    this.#onFrame = onFrame;
  }

  /** Has just these sides open. Call it regularly: the sockets would keep a deleted sandbox alive. */
  keep(sides: ReadonlySet<EchoSide>): void {
    const identity = this.#host.identifyNamed(this.#name);
    if (!isSameJson(identity, this.#identity)) this.close();
    this.#identity = identity;
    for (const side of this.#channels.keys()) if (!sides.has(side)) this.#closeSide(side);
    const namespace = this.#namespace ??= this.#host.openNamed(this.#name);
    if (namespace === null) return;
    this.#connection ??= new Connection(this.#host.openTransport(namespace));
    for (const side of sides) if (!this.#channels.has(side)) this.#openSide(side, namespace);
  }

  /** A frame that cannot leave is lost, as a packet of a workload would be. */
  send(side: EchoSide, frame: EchoFrame): void {
    try {
      this.#channels.get(side)?.send(encodeEcho(frame));
    } catch {
      this.#closeSide(side);
    }
  }

  /** How long ago the bridge has passed a frame to an endpoint, or got its entry. Echoes and checks go round the bridge. */
  idleMs(mac: MacText): number {
    try {
      return this.#connection?.get(getFdbIdleMs({ index: VXLAN_INDEX, table: "master", mac })) ??
        Infinity;
    } catch (error) {
      if (error instanceof NetlinkError) return Infinity;
      throw error;
    }
  }

  close(): void {
    for (const side of this.#channels.keys()) this.#closeSide(side);
    this.#connection?.close();
    this.#namespace?.close();
    this.#connection = this.#namespace = null;
  }

  #openSide(side: EchoSide, namespace: Namespace): void {
    const interfaceIndex = INDEXES[side];
    if (this.#connection === null || !findLinkAt(this.#connection, interfaceIndex)?.up) return;
    const channel = this.#host.openFrames(
      namespace,
      { interfaceIndex, etherType: ECHO_ETHER_TYPE },
      {
        onFrame: (bytes) => {
          const frame = decodeEcho(bytes);
          if (frame !== null) this.#onFrame(frame);
        },
        onLost: () => this.#closeSide(side),
      },
    );
    this.#channels.set(side, channel);
  }

  #closeSide(side: EchoSide): void {
    this.#channels.get(side)?.close();
    this.#channels.delete(side);
  }
}
