import { type Cancel, socketAddress } from "../../base/mod.ts";
import { type NodeSigner, nodeSigner } from "../../lib/ca/mod.ts";
import type { IdentityStore } from "../identity/identity.ts";
import type { ControlDatagrams, FarDatagrams, PeerListener } from "../ports.ts";
import type { PeerTarget, SigningPeer } from "./signed_datagram.ts";

const BROADCAST = "255.255.255.255";

/** Ports of a {@linkcode PeerLine}. */
export interface PeerLineOptions {
  /** Absent: this host takes no part. */
  readonly datagrams?: ControlDatagrams | undefined;
  /** Absent: it reaches no other site. */
  readonly farDatagrams?: FarDatagrams | undefined;
  readonly identity: Pick<IdentityStore, "readTls" | "readPending" | "readKeyLinks">;
}

/** The sockets and the key with which this host talks to its peers. */
export class PeerLine implements NodeSigner {
  readonly #options: PeerLineOptions;
  readonly #listener: PeerListener;
  #listening: { readonly address: string; readonly stop: Cancel } | null = null;
  #signer: { readonly pending: string | null; readonly signer: NodeSigner } | null = null;

  /** Does not listen yet. */
  constructor(options: PeerLineOptions, listener: PeerListener) {
    this.#options = options;
    this.#listener = listener;
  }

  /** Null: no longer. */
  listenAt(address: string | null): void {
    const { datagrams, farDatagrams } = this.#options;
    if (address === (this.#listening?.address ?? null)) return;
    this.#listening?.stop();
    this.#listening = address === null || datagrams === undefined ? null : {
      address,
      stop: datagrams.listen(
        address,
        (datagram, from) => this.#listener(datagram, { address: from }),
      ),
    };
    farDatagrams?.setListener(address === null ? null : this.#listener);
  }

  /** The datagram may be lost. */
  send(
    datagram: Uint8Array,
    { nodeId, address, port, isFar }: SigningPeer,
    target: PeerTarget,
  ): void {
    const { datagrams, farDatagrams } = this.#options;
    if (target === "broadcast") {
      if (!address.includes(":")) datagrams?.send(datagram, socketAddress(BROADCAST, port));
    } else if (isFar) farDatagrams?.send(datagram, target === "projected" ? nodeId : target);
    else {datagrams?.send(
        datagram,
        socketAddress(target === "projected" ? address : target.address, port),
      );}
  }

  prove(...args: Parameters<NodeSigner["prove"]>): string {
    const { identity } = this.#options;
    const pending = identity.readPending()?.privateKey ?? null;
    if (this.#signer?.pending !== pending) {
      const current = identity.readTls().identity.privateKeyPem;
      const signer = nodeSigner({ current, pending, links: identity.readKeyLinks() });
      this.#signer = { pending, signer };
    }
    return this.#signer.signer.prove(...args);
  }

  /** The node has a new key. */
  renewed(): void {
    this.#signer = null;
  }
}
