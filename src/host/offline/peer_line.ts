import { type Cancel, socketAddress } from "../../base/mod.ts";
import { type NodeSigner, nodeSigner } from "../../lib/ca/mod.ts";
import type { IdentityStore } from "../identity/identity.ts";
import type { ControlDatagrams, ControlListener } from "../ports.ts";
import type { SigningPeer } from "./signed_datagram.ts";

/** Ports of a {@linkcode PeerLine}. */
export interface PeerLineOptions {
  /** Absent: this host takes no part. */
  readonly datagrams?: ControlDatagrams | undefined;
  readonly identity: Pick<IdentityStore, "readTls" | "readPending" | "readKeyLinks">;
}

/** The socket and the key with which one exchange talks to the hosts of its site. */
export class PeerLine implements NodeSigner {
  readonly #options: PeerLineOptions;
  readonly #listener: ControlListener;
  #listening: { readonly address: string; readonly stop: Cancel } | null = null;
  #signer: { readonly pending: string | null; readonly signer: NodeSigner } | null = null;

  /** Does not listen yet. */
  constructor(options: PeerLineOptions, listener: ControlListener) {
    this.#options = options;
    this.#listener = listener;
  }

  /** Null: no longer. */
  listenAt(address: string | null): void {
    const { datagrams } = this.#options;
    if (address === (this.#listening?.address ?? null)) return;
    this.#listening?.stop();
    this.#listening = address === null || datagrams === undefined
      ? null
      : { address, stop: datagrams.listen(address, this.#listener) };
  }

  /** The datagram may be lost. */
  send(datagram: Uint8Array, { address, port }: SigningPeer): void {
    this.#options.datagrams?.send(datagram, socketAddress(address, port));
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
