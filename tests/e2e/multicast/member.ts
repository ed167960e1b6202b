import assert from "node:assert/strict";
import { IpAddress } from "../../../src/base/mod.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { inside, libc, SocketError } from "../../lab/traffic/sockets.ts";

const PORT = 5007;
const SOCK_DGRAM = 2;
const SOCK_NONBLOCK = 0o4000;
const SOCK_CLOEXEC = 0o2000000;
const SOL_SOCKET = 1;
const SO_BROADCAST = 6;

/** Of each family: its number, its level of options, and the options that join a group and that loop datagrams back. */
const FAMILIES = {
  4: { domain: 2, level: 0, join: 35, loop: 34, addressBytes: 16, addressAt: 4 },
  6: { domain: 10, level: 41, join: 20, loop: 19, addressBytes: 28, addressAt: 8 },
} as const;

let greetings = 0;

/** A program in a workload that sends to a group or a broadcast address, and listens there. It names no interface. */
export class Member implements Disposable {
  readonly #fd: number;
  readonly #destination: Uint8Array<ArrayBuffer>;
  readonly #heard: string[] = [];

  constructor({ netns }: { readonly netns: string }, group: string) {
    const address = IpAddress.parse(group);
    const { domain, level, join, loop, addressBytes, addressAt } = FAMILIES[address.family];
    const type = SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
    this.#fd = inside(netns, () => must(libc.socket(domain, type, 0), "a socket"));
    const any = new Uint8Array(addressBytes);
    any.set([domain, 0, PORT >> 8, PORT & 0xff]);
    must(libc.bind(this.#fd, any, any.length), `port ${PORT}`);
    this.#destination = any.slice();
    this.#destination.set(address.toBytes(), addressAt);
    this.#set(SOL_SOCKET, SO_BROADCAST, Uint8Array.of(1, 0, 0, 0));
    this.#set(level, loop, new Uint8Array(4));
    // struct ip_mreq and struct ipv6_mreq: the group, and 0 for the interface.
    if (!group.endsWith(".255")) {
      this.#set(level, join, Uint8Array.of(...address.toBytes(), 0, 0, 0, 0));
    }
  }

  send(text: string): void {
    const bytes = new TextEncoder().encode(text);
    const to = this.#destination;
    must(
      Number(libc.sendto(this.#fd, bytes, BigInt(bytes.length), 0, to, to.length)),
      "a datagram",
    );
  }

  /** How often this text has come. */
  count(text: string): number {
    const buffer = new Uint8Array(8192);
    for (;;) {
      const length = Number(libc.recv(this.#fd, buffer, BigInt(buffer.length), 0));
      if (length < 0) return this.#heard.filter((one) => one === text).length;
      this.#heard.push(new TextDecoder().decode(buffer.subarray(0, length)));
    }
  }

  /** Sends until each of these has heard it. */
  async reaches(...others: readonly Member[]): Promise<void> {
    const text = `greeting ${greetings++}`;
    await waitFor("all members to hear a greeting", () => {
      if (others.every((other) => other.count(text) > 0)) return true;
      this.send(text);
      return false;
    });
  }

  /** Asserts that one datagram comes to each of these once. */
  async reachesOnce(others: readonly Member[], text = `single ${greetings++}`): Promise<void> {
    await this.reaches(...others);
    this.send(text);
    await waitFor("the datagram", () => others.every((other) => other.count(text) > 0));
    await this.reaches(...others);
    assert.deepEqual(others.map((other) => other.count(text)), others.map(() => 1));
  }

  [Symbol.dispose](): void {
    libc.close(this.#fd);
  }

  #set(level: number, name: number, value: Uint8Array<ArrayBuffer>): void {
    must(libc.setsockopt(this.#fd, level, name, value, value.length), `the socket option ${name}`);
  }
}

function must(result: number, what: string): number {
  if (result < 0) throw new SocketError(what);
  return result;
}
