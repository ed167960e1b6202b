import type { Bytes, Id, IpAddress } from "../../../base/mod.ts";
import {
  contextDigest,
  contextOf,
  type Installation,
  type KeyContext,
  type KeySide,
} from "../../../lib/esp/mod.ts";
import type { Cipher } from "../../../model/mod.ts";

/** Where an SA is. */
export interface SaPlace {
  readonly source: IpAddress;
  readonly destination: IpAddress;
  readonly spi: number;
}

/** An SA to make, without its key: that is derived only when the SA is made. */
export interface SaToMake extends SaPlace {
  readonly slot: number;
  readonly port: number;
  readonly epoch: number;
  readonly peer: Id;
  readonly direction: "in" | "out";
  readonly cipher: Cipher;
}

/** The inputs of an SA's key except its epoch and the secrets, as `contextOf` takes them. */
export interface KeyParts {
  readonly salt: Bytes;
  readonly sender: Bytes;
  readonly receiver: Bytes;
  readonly side: KeySide;
}

/** An SA that the kernel should have. */
export class DesiredSa implements SaToMake {
  readonly slot: number;
  readonly port: number;
  readonly epoch: number;
  readonly peer: Id;
  readonly direction: "in" | "out";
  readonly cipher: Cipher;
  readonly source: IpAddress;
  readonly destination: IpAddress;
  readonly spi: number;
  /** Whether its epoch is the one that the peer has lent. */
  readonly isBorrowed: boolean;
  /** Null while the boot key of either host is unknown. */
  readonly #parts: KeyParts | null;
  readonly #network: Id;
  #installation: Installation | null = null;

  constructor(place: SaToMake, network: Id, parts: KeyParts | null, isBorrowed = false) {
    this.slot = place.slot;
    this.port = place.port;
    this.epoch = place.epoch;
    this.peer = place.peer;
    this.direction = place.direction;
    this.cipher = place.cipher;
    this.source = place.source;
    this.destination = place.destination;
    this.spi = place.spi;
    this.isBorrowed = isBorrowed;
    this.#network = network;
    this.#parts = parts;
  }

  /** The inputs of its key except the secrets; null while {@linkcode installation} is null. */
  get context(): KeyContext | null {
    if (this.#parts === null) return null;
    const { salt, sender, receiver, side } = this.#parts;
    return contextOf(salt, this.epoch, sender, receiver, side, this.cipher);
  }

  /**
   * Its record in the journal; null while the boot key of either host is unknown. It is cached, because the
   * digest costs more than all the rest.
   */
  get installation(): Installation | null {
    if (this.#installation !== null) return this.#installation;
    const known = this.context;
    if (known !== null) {
      const { direction, peer, epoch, spi } = this;
      const context = contextDigest(known);
      const destination = `${this.destination}`;
      this.#installation = {
        direction,
        peer,
        destination,
        network: this.#network,
        epoch,
        spi,
        context,
        ...(this.isBorrowed && { isBorrowed: true }),
      };
    }
    return this.#installation;
  }
}
