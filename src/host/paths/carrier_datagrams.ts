import { concatBytes, type Id, parseSocketAddress, socketAddress } from "../../base/mod.ts";
import { DATAGRAM_MAGIC, type PathMembers, type UdpFlow } from "../../lib/paths/mod.ts";
import { CARRIER_PORT } from "../../protocol/mod.ts";
import type { DatagramSource, FarDatagrams, PeerListener } from "../mod.ts";

/** Follows the magic number, where the search for paths has the kind of its datagram. */
const KIND = 0x80;
const HEAD = Uint8Array.of(0, 0, 0, 0, KIND);
new DataView(HEAD.buffer).setUint32(0, DATAGRAM_MAGIC);

/** The sockets at the carrier's port. */
interface Carrier {
  readonly members: PathMembers;
  send(datagram: Uint8Array, flow: UdpFlow): void;
}

/** Signed datagrams between sites. They use the carrier's port, because firewalls and routers pass no other. */
export class CarrierDatagrams implements FarDatagrams {
  readonly #carrier: () => Carrier | null;
  #listener: PeerListener | null = null;

  constructor(carrier: () => Carrier | null) {
    this.#carrier = carrier;
  }

  setListener(listener: PeerListener | null): void {
    this.#listener = listener;
  }

  send(datagram: Uint8Array, to: Id | DatagramSource): void {
    const carrier = this.#carrier();
    if (carrier === null) return;
    const places = typeof to === "string"
      ? carrier.members.hosts.find(({ nodeId }) => nodeId === to)?.places ?? []
      : [socketAddress(to.address, to.port ?? CARRIER_PORT).address];
    const source = typeof to === "string" ? null : to.local ?? null;
    for (const place of places) carrier.send(concatBytes(HEAD, datagram), { place, source });
  }

  /** False: the datagram belongs to the search for paths. */
  take(datagram: Uint8Array, { place, source }: UdpFlow): boolean {
    if (datagram[HEAD.length - 1] !== KIND) return false;
    const { host: address, port } = parseSocketAddress(place);
    if (typeof source === "string") {
      this.#listener?.(datagram.subarray(HEAD.length), { address, port, local: source });
    }
    return true;
  }
}
