import { type Bytes, decodeBase64url, type Id, IpAddress } from "../../../base/mod.ts";
import { encodeParty, encodeSpi, epochsWithPeer } from "../../../lib/esp/mod.ts";
import type { DesiredHost, DesiredPeer } from "../desired.ts";
import { DesiredSa, type SaToMake } from "./desired_sa.ts";
import type { AddressKey } from "../picture.ts";

/** This host, as SAs name it. */
export interface Self {
  readonly host: DesiredHost;
  readonly address: IpAddress;
  readonly key: AddressKey;
  /** Its part in key derivations, by `encodeParty`; null while its boot key is not committed. */
  readonly party: Bytes | null;
}

/** A peer of this host on a slot's network. */
export interface SlotPeer {
  readonly nodeId: Id;
  readonly index: number;
  readonly address: IpAddress;
  /** Null when this host has left the network. */
  readonly desired: DesiredPeer | null;
  /** Whether this host sends packets to it and receives from it. */
  readonly attached: boolean;
  /** Outbound and inbound SA of each epoch, newest first; empty when this host has left the network. */
  readonly sas: readonly DesiredSa[];
}

/** What all SAs of a network have in common. */
export interface SlotOfSas {
  readonly networkId: Id;
  readonly slot: number;
  readonly port: number;
  readonly self: Self;
  /** The salt of its key derivations, by `keySalt`. */
  readonly salt: Bytes;
  /** Newest first. */
  readonly epochs: readonly number[];
}

/** Parses texts, and caches the results: a few texts occur in thousands of places. */
export class TextReader {
  readonly #addresses = new Map<string, IpAddress>();
  readonly #parties = new Map<string, Bytes>();

  address(text: string): IpAddress {
    let found = this.#addresses.get(text);
    if (found === undefined) this.#addresses.set(text, found = IpAddress.parse(text));
    return found;
  }

  /** A node's part in key derivations. @throws {TypeError} when its boot key is not base64url */
  party(id: Id, bootKey: string): Bytes {
    const name = `${id} ${bootKey}`;
    let found = this.#parties.get(name);
    if (found === undefined) {
      found = encodeParty({ id, bootPublicKey: decodeBase64url(bootKey) });
      this.#parties.set(name, found);
    }
    return found;
  }
}

/**
 * The desired state of a peer.
 *
 * @param known the previous result for the same own host: SAs that have not changed stay the same objects
 */
export function makePeer(
  of: SlotOfSas,
  desired: DesiredPeer,
  reader: TextReader,
  known: SlotPeer | null,
): SlotPeer {
  const { nodeId, index, vtepAddress, bootKey, state } = desired;
  const address = reader.address(vtepAddress);
  const other = bootKey === null ? null : reader.party(nodeId, bootKey);
  const sameKey = known?.desired?.bootKey === bootKey;
  const sas: DesiredSa[] = [];
  for (const epoch of epochsWithPeer(of.epochs, desired.borrowed?.epoch)) {
    for (const direction of ["out", "in"] as const) {
      const made = makeSa(of, desired, { address, other }, epoch, direction);
      const same = known?.sas.find((one) => one.epoch === epoch && one.direction === direction);
      sas.push(sameKey && same !== undefined && isSamePlace(same, made) ? same : made);
    }
  }
  return { nodeId, index, address, desired, attached: state === "attached", sas };
}

function makeSa(
  { networkId, slot, port, self, salt }: SlotOfSas,
  { nodeId, index, borrowed, chachaEpochs }: DesiredPeer,
  { address, other }: { readonly address: IpAddress; readonly other: Bytes | null },
  epoch: number,
  direction: "in" | "out",
): DesiredSa {
  const out = direction === "out";
  const place: SaToMake = {
    slot,
    port,
    epoch,
    direction,
    cipher: chachaEpochs?.includes(epoch) ? "chacha20-poly1305" : "aes-gcm",
    peer: nodeId,
    source: out ? self.address : address,
    destination: out ? address : self.address,
    spi: encodeSpi({ epoch, slot, sender: out ? self.host.index : index }),
  };
  if (self.party === null || other === null) return new DesiredSa(place, networkId, null);
  const [sender, receiver] = out ? [self.party, other] : [other, self.party];
  const parts = { salt, sender, receiver, side: self.host.side ?? "near" };
  return new DesiredSa(place, networkId, parts, epoch === borrowed?.epoch);
}

function isSamePlace(left: DesiredSa, right: DesiredSa): boolean {
  return left.spi === right.spi && left.port === right.port &&
    left.isBorrowed === right.isBorrowed && left.cipher === right.cipher &&
    left.source.equals(right.source) && left.destination.equals(right.destination);
}
