/**
 * How members find a manager that has moved, when no other manager can tell them.
 *
 * The manager sends the UDP datagram `agent-manager <node id> <control port>` to the control address of each member.
 * It also broadcasts it on its own link, because the members may have moved, too. A host listens only while it has no
 * leader. The datagram proves nothing: the host calls its sender, and TLS has to show a manager that the host knows.
 *
 * @module
 */
import { createSocket, type Socket } from "node:dgram";
import {
  type Cancel,
  type Clock,
  IpAddress,
  type Logger,
  messageOf,
  parseSocketAddress,
  RepeatingTask,
  type SocketAddress,
  socketAddress,
} from "../../base/mod.ts";
import type { ControlDatagrams, HostAgent } from "../mod.ts";
import type { LocalManager } from "./local_manager.ts";
import type { OwnAddresses } from "./own_addresses.ts";

/** How often a manager announces a new address, and how often a host looks whether it has to listen. */
const INTERVAL_MS = 1_000;
/** Number of announcements that go to all members. Later ones go only to silent members, which may be off. */
const TO_ALL = 30;
/** How often those later ones are sent. */
const LATER_INTERVAL_MS = 5_000;
/** Maximum number of senders that a host calls in one interval, because anyone can send a datagram. */
const MAX_CALLS = 16;
const FORMAT = /^agent-manager ([a-z2-7]{26}) ([1-9][0-9]{0,4})$/;

/** Ports of {@linkcode Announcements}. */
export interface AnnouncementsOptions {
  readonly addresses: OwnAddresses;
  readonly datagrams: ControlDatagrams;
  readonly agent: HostAgent;
  readonly manager: LocalManager;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Sends and receives the datagrams. */
export class Announcements {
  readonly #options: AnnouncementsOptions;
  readonly #turns: RepeatingTask;
  #listener: Cancel | null = null;
  /** Senders that were called in this interval. */
  readonly #called = new Set<string>();
  #announced = { address: "", times: 0, nextAtMs: 0 };

  /** Works until it is closed. */
  constructor(options: AnnouncementsOptions) {
    this.#options = options;
    this.#turns = new RepeatingTask(options.clock, () => {
      this.#called.clear();
      if (options.agent.connected) this.#stopListening();
      else this.#listener ??= this.#listen();
      this.#announce().catch((error) => this.#note(error));
      this.#turns.onBeat(INTERVAL_MS);
    });
    this.#turns.onBeat(INTERVAL_MS);
  }

  /** Stops sending and listening. */
  close(): void {
    this.#turns.close();
    this.#stopListening();
  }

  async #announce(): Promise<void> {
    const { addresses, manager: { running }, agent, clock } = this.#options;
    if (running === null || !addresses.hasMoved) return;
    const own = parseSocketAddress(addresses.current.controlAddress);
    if (own.address !== this.#announced.address) {
      this.#announced = { address: own.address, times: 0, nextAtMs: 0 };
    }
    const isNew = this.#announced.times++ < TO_ALL;
    if (!isNew && clock.monotonicMs() < this.#announced.nextAtMs) return;
    this.#announced.nextAtMs = clock.monotonicMs() + LATER_INTERVAL_MS;
    const members = await running.memberAddresses(isNew ? "all" : "silent");
    if (members.length === 0) return;
    const targets = members.map((address) => parseSocketAddress(address));
    const broadcasts = [...new Set(targets.map(({ port }) => port))].map((port) =>
      socketAddress("255.255.255.255", port)
    );
    await sendAll(own, `agent-manager ${agent.record.nodeId} ${own.port}`, [
      ...broadcasts,
      ...targets,
    ]);
  }

  #listen(): Cancel {
    const { addresses, datagrams } = this.#options;
    const own = parseSocketAddress(addresses.current.controlAddress);
    return datagrams.listen(own.host, (bytes, sender) => {
      this.#hear(new TextDecoder().decode(bytes), sender).catch((error) => this.#note(error));
    });
  }

  async #hear(text: string, sender: string): Promise<void> {
    const { agent, manager } = this.#options;
    const [, id, port] = FORMAT.exec(text) ?? [];
    if (id === undefined || id === agent.record.nodeId) return;
    if (this.#called.has(sender) || this.#called.size >= MAX_CALLS) return;
    this.#called.add(sender);
    const { address } = socketAddress(sender, Number(port));
    if (!await agent.finds({ id, address }) || agent.connected) return;
    agent.relocate({ id, address });
    manager.running?.relocate(id, address);
  }

  #stopListening(): void {
    this.#listener?.();
    this.#listener = null;
  }

  #note(error: unknown): void {
    this.#options.logger.debug("A manager announcement failed", {
      reason: messageOf(error),
    });
  }
}

function socketFor({ host }: SocketAddress): Socket {
  return createSocket(IpAddress.parse(host).family === 4 ? "udp4" : "udp6");
}

/** Ignores targets to which the kernel cannot send. The source address chooses the link of a broadcast. */
async function sendAll(
  from: SocketAddress,
  text: string,
  targets: readonly SocketAddress[],
): Promise<void> {
  const socket = socketFor(from);
  try {
    await new Promise<void>((resolve, reject) => {
      socket.on("error", reject);
      socket.bind({ address: from.host, port: 0 }, resolve);
    });
    socket.setBroadcast(true);
    for (const { host, port } of targets) {
      await new Promise((resolve) => socket.send(text, port, host, resolve));
    }
  } finally {
    socket.close();
  }
}
