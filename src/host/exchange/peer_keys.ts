import {
  type Clock,
  type Id,
  type Logger,
  messageOf,
  type Random,
  RepeatingTask,
} from "../../base/mod.ts";
import type { KnownFault, Projection } from "../../model/mod.ts";
import { STATEMENTS_FILE } from "../files/mod.ts";
import type { BootKeys } from "../keys/boot_keys.ts";
import type { Overlay, RunFiles } from "../ports.ts";
import { exchangeFaults } from "./exchange_faults.ts";
import { KeyExchange } from "./key_exchange.ts";
import { PeerLine, type PeerLineOptions } from "./peer_line.ts";
import { exchangedKeysOf } from "./peers.ts";
import { isStatement, type Statement } from "./statements.ts";
import { StatementsFile } from "./statements_file.ts";

/** How long a change waits while no peer's statement is in use: a busy cluster sends many projections in a second. */
const CALM_MS = 1_000;

/** Ports and callbacks of {@linkcode PeerKeys}. */
export interface PeerKeysOptions extends PeerLineOptions {
  readonly runFiles?: RunFiles | undefined;
  /** The kernel's boot id. */
  readonly bootId: string;
  readonly bootKeys: Pick<BootKeys, "publicKey" | "needIn" | "setVouched" | "pair">;
  readonly overlay: Pick<Overlay, "status">;
  readonly isAlone: () => boolean;
  /** False on a machine that may be a copy of the node. */
  readonly isNode: () => boolean;
  /** The kernel has to get {@linkcode PeerKeys.amend} of the projection again. */
  readonly onChange: () => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** Connects a {@linkcode KeyExchange} with the socket, the boot key, the kernel and the clock. */
export class PeerKeys {
  readonly #options: PeerKeysOptions;
  readonly #file: StatementsFile<Statement> | null;
  readonly #line: PeerLine;
  readonly #ticks: RepeatingTask;
  #projection: Projection | null = null;
  #running: { readonly exchange: KeyExchange; readonly incarnation: Id } | null = null;
  /** What the kernel was given last. */
  #given: Projection | null = null;

  /** Nothing happens before the first projection. */
  constructor(options: PeerKeysOptions) {
    const { runFiles, datagrams, bootId, clock, logger } = this.#options = options;
    this.#file = runFiles && datagrams
      ? new StatementsFile({
        files: runFiles,
        name: STATEMENTS_FILE,
        subject: "keys",
        bootId,
        isStatement,
        logger,
      })
      : null;
    this.#line = new PeerLine(options, (datagram, source) => this.#receive(datagram, source));
    this.#ticks = new RepeatingTask(clock, () => this.#tick());
  }

  /** Whether an earlier process has exchanged the present boot key with a peer. */
  hasStatements(incarnation: Id): boolean {
    const statements = [...this.#file?.read(incarnation).values() ?? []];
    return statements.some(({ ownKey }) => ownKey === this.#options.bootKeys.publicKey);
  }

  /** The newest projection as the kernel should have it: with what the peers have said. */
  amend(projection: Projection): Projection {
    const isFirst = this.#projection === null;
    this.#projection = projection;
    this.#given = this.#follow();
    if (isFirst) this.#ticks.later(0);
    else this.changed();
    return this.#given ?? projection;
  }

  /** The kernel has changed, or the host has lost or found its leader. */
  changed(): void {
    if (this.#running === null && !this.#options.isAlone()) return;
    const isCalm = this.#given === this.#projection && !this.#options.isAlone();
    this.#ticks.later(isCalm ? CALM_MS : 0);
  }

  /** The node has a new key. */
  renewed(): void {
    this.#line.renewed();
  }

  /** The networks on which a host without a leader lacks keys. */
  faults(): readonly KnownFault[] {
    const [projection, exchange] = [this.#projection, this.#running?.exchange];
    if (projection === null || !this.#options.isAlone()) return [];
    const { bootKey } = projection.node;
    return exchangeFaults(projection, exchange?.closedPairs() ?? [], {
      peers: exchange?.peers ?? new Map(),
      isKeyCommitted: bootKey !== null && bootKey === this.#options.bootKeys.publicKey,
    });
  }

  close(): void {
    this.#ticks.close();
    this.#line.listenAt(null);
  }

  /** Tells the exchange how things are; returns what the kernel should have. */
  #follow(): Projection | null {
    const { bootKeys } = this.#options;
    const [projection, file] = [this.#projection, this.#file];
    if (projection === null || file === null) return projection;
    const { incarnation } = projection;
    const isAlone = this.#options.isAlone();
    if (isAlone && bootKeys.publicKey === null && exchangedKeysOf(projection).length > 0) {
      bootKeys.needIn(incarnation);
    }
    const ownKey = bootKeys.publicKey;
    if (ownKey === null) this.#running = null;
    else if (this.#running?.incarnation === incarnation) {
      this.#running.exchange.set({ projection, ownKey, isAlone });
    } else {
      const exchange = new KeyExchange({
        ...this.#options,
        signer: this.#line,
        statements: file.read(incarnation),
        store: (statements) => file.write(incarnation, statements),
        installed: () => this.#options.overlay.status,
        send: (datagram, peer) => this.#line.send(datagram, peer),
      }, { projection, ownKey, isAlone });
      this.#running = { exchange, incarnation };
    }
    const amended = this.#running?.exchange.amended ?? projection;
    bootKeys.setVouched(isAlone && amended !== projection ? ownKey : null);
    return amended;
  }

  #tick(): void {
    this.#run((exchange) => {
      this.#line.listenAt(
        exchange.peers.size > 0 ? this.#projection?.node.vtepAddress ?? null : null,
      );
      const nextMs = exchange.tick();
      if (nextMs < Infinity) this.#ticks.later(nextMs);
    });
  }

  #receive(datagram: Uint8Array, source: string): void {
    this.#run((exchange) => exchange.receive(datagram, source));
  }

  /** Runs a step of the exchange, and gives the kernel what follows from it. */
  #run(step: (exchange: KeyExchange) => void): void {
    const { bootKeys, isNode, onChange, logger } = this.#options;
    if (this.#ticks.isClosed) return;
    const { pair } = bootKeys;
    this.#follow();
    try {
      if (!isNode()) this.#ticks.later(CALM_MS);
      else if (this.#running !== null) step(this.#running.exchange);
    } catch (error) {
      logger.warn("The exchange of keys with a peer has failed", { reason: messageOf(error) });
      this.#ticks.later(CALM_MS);
    }
    if (this.#follow() !== this.#given || bootKeys.pair !== pair) onChange();
  }
}
