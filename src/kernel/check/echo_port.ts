import { isSameJson, type MacText } from "../../base/mod.ts";
import { Connection, findLinkAt, getFdbIdleMs, NetlinkError } from "../../lib/netlink/mod.ts";
import type { NamespaceIdentity, SwitchoverStep } from "../../model/mod.ts";
import { ECHO_ETHER_TYPE, type FrameChannel, type Host, type Namespace } from "../access/mod.ts";
import {
  DETOUR_DEVICES,
  OWN_DEVICES,
  sandboxName,
  sendingDevice,
  VXLAN_INDEX,
} from "../round/mod.ts";
import { decodeEcho, type EchoFrame, encodeEcho } from "./echo.ts";

/** The VXLAN device for the own site, or that for other sites. */
export type EchoSide = "near" | "far";

/** Sends and receives the echo frames of one network. It follows a sandbox that is made anew, and no call throws for a missing one. */
export class EchoPort {
  readonly #host: Host;
  readonly #name: string;
  readonly #onFrame: (frame: EchoFrame) => void;
  /** By ifindex. */
  readonly #channels = new Map<number, FrameChannel>();
  #step: SwitchoverStep | undefined;
  #identity: NamespaceIdentity | null = null;
  #namespace: Namespace | null = null;
  #connection: Connection | null = null;

  constructor(host: Host, networkName: string, onFrame: (frame: EchoFrame) => void) {
    this.#host = host;
    this.#name = sandboxName(networkName);
    this.#onFrame = onFrame;
  }

  /** Has just these sides open. Call it regularly: the sockets would keep a deleted sandbox alive. */
  keep(sides: ReadonlySet<EchoSide>, step?: SwitchoverStep): void {
    this.#step = step;
    const indexes = [OWN_DEVICES, ...step ? [DETOUR_DEVICES] : []].flatMap((both) =>
      [...sides].map((side) => both[side].index)
    );
    const identity = this.#host.identifyNamed(this.#name);
    if (!isSameJson(identity, this.#identity)) this.close();
    this.#identity = identity;
    for (const index of this.#channels.keys()) if (!indexes.includes(index)) this.#closeAt(index);
    const namespace = this.#namespace ??= this.#host.openNamed(this.#name);
    if (namespace === null) return;
    this.#connection ??= new Connection(this.#host.openTransport(namespace));
    for (const index of indexes) if (!this.#channels.has(index)) this.#openAt(index, namespace);
  }

  /** A frame that cannot leave is lost, as a packet of a workload would be. @returns whether the device has taken it */
  send(side: EchoSide, frame: EchoFrame): boolean {
    const { index } = sendingDevice(side, this.#step);
    try {
      this.#channels.get(index)?.send(encodeEcho(frame));
    } catch {
      this.#closeAt(index);
    }
    return this.#channels.has(index);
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
    for (const index of this.#channels.keys()) this.#closeAt(index);
    this.#connection?.close();
    this.#namespace?.close();
    this.#connection = this.#namespace = null;
  }

  #openAt(index: number, namespace: Namespace): void {
    if (this.#connection === null || !findLinkAt(this.#connection, index)?.up) return;
    const channel = this.#host.openFrames(
      namespace,
      { interfaceIndex: index, etherType: ECHO_ETHER_TYPE },
      {
        onFrame: (bytes) => {
          const frame = decodeEcho(bytes);
          if (frame !== null) this.#onFrame(frame);
        },
        onLost: () => this.#closeAt(index),
      },
    );
    this.#channels.set(index, channel);
  }

  #closeAt(index: number): void {
    this.#channels.get(index)?.close();
    this.#channels.delete(index);
  }
}
