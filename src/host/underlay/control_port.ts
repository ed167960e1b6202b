import { createSocket, type Socket } from "node:dgram";
import {
  type Cancel,
  type Clock,
  IpAddress,
  type IpFamily,
  type Logger,
  messageOf,
  parseSocketAddress,
  RepeatingTask,
  type SocketAddress,
} from "../../base/mod.ts";
import type { ControlDatagrams, ControlListener } from "../mod.ts";
import type { OwnAddresses } from "./own_addresses.ts";

/** How long to wait before a port that could not be opened is tried again. */
const RETRY_MS = 5_000;

/** Ports of {@linkcode ControlPort}. */
export interface ControlPortOptions {
  readonly addresses: Pick<OwnAddresses, "current">;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The UDP side of the control port: announcements of managers, and what hosts tell each other without a leader. It is open only while one of them listens. */
export class ControlPort implements ControlDatagrams {
  readonly #options: ControlPortOptions;
  readonly #listeners = new Map<ControlListener, IpFamily>();
  /** By family and port. They have no address, because announcements may be broadcasts. */
  readonly #receivers = new Map<string, Socket>();
  readonly #opening: RepeatingTask;
  /** Its address is the VTEP's: peers take no other source. */
  #sender: { readonly address: string; readonly socket: Socket } | null = null;

  /** Opens nothing yet. */
  constructor(options: ControlPortOptions) {
    this.#options = options;
    this.#opening = new RepeatingTask(options.clock, () => this.#open());
  }

  /** As {@linkcode ControlDatagrams.listen}. */
  listen(address: string, listener: ControlListener): Cancel {
    this.#listeners.set(listener, IpAddress.parse(address).family);
    this.#open();
    return () => {
      this.#listeners.delete(listener);
      this.#open();
    };
  }

  /** As {@linkcode ControlDatagrams.send}. */
  send(datagram: Uint8Array, { host, port }: SocketAddress): void {
    if (this.#opening.isClosed) return;
    this.#open();
    const address = this.#options.addresses.current.vtepAddress;
    if (this.#sender?.address !== address) {
      this.#closeSender();
      const socket = createSocket(`udp${IpAddress.parse(address).family}`);
      // The address may come late after a boot, so the next datagram tries again.
      socket.on("error", (error) => {
        this.#note(error);
        if (this.#sender?.socket === socket) this.#closeSender();
      });
      socket.on("listening", () => socket.setBroadcast(true));
      socket.bind({ address, port: 0 });
      this.#sender = { address, socket };
    }
    this.#sender.socket.send(datagram, port, host, (error) => error && this.#note(error));
  }

  /** Closes all sockets. */
  close(): void {
    this.#opening.close();
    this.#listeners.clear();
    this.#open();
  }

  /** Makes the sockets follow the listeners. */
  #open(): void {
    const { port } = parseSocketAddress(this.#options.addresses.current.controlAddress);
    const wanted = new Map([...this.#listeners.values()].map((one) => [`${one} ${port}`, one]));
    for (const [name, socket] of this.#receivers) {
      if (wanted.has(name)) continue;
      this.#receivers.delete(name);
      socket.close();
    }
    if (wanted.size === 0) this.#closeSender();
    for (const [name, family] of wanted) {
      if (!this.#receivers.has(name)) this.#openReceiver(name, family, port);
    }
  }

  #openReceiver(name: string, family: IpFamily, port: number): void {
    const socket = createSocket({ type: `udp${family}`, ipv6Only: family === 6 });
    this.#receivers.set(name, socket);
    socket.on("error", (error) => {
      this.#note(error);
      if (this.#receivers.get(name) !== socket) return;
      this.#receivers.delete(name);
      socket.close();
      this.#opening.later(RETRY_MS);
    });
    socket.on("message", (datagram: Uint8Array, { address }) => {
      for (const [listener, wanted] of this.#listeners) {
        if (wanted === family) listener(datagram, address);
      }
    });
    socket.bind(port);
  }

  #closeSender(): void {
    this.#sender?.socket.close();
    this.#sender = null;
  }

  #note(error: unknown): void {
    this.#options.logger.debug("Cannot send or receive a datagram on the control port", {
      reason: messageOf(error),
    });
  }
}
