/**
 * Attempts to send forged packets into an encrypted network.
 *
 * @module
 */
import type { TestHost } from "../hosts.ts";
import { FORGED_PORT, forgedUdp, forgedVxlan } from "./forged_frame.ts";
import { EADDRINUSE, FrameSocket, SocketError, UdpSocket } from "./sockets.ts";

/** The workload that the forged packets are for. */
export interface ForgeryTarget {
  /** The host that it runs on. */
  readonly host: TestHost;
  /** Its network namespace. */
  readonly netns: string;
  readonly ip: string;
  readonly mac: string;
  /** Of its network. */
  readonly vni: number;
  readonly port: number;
  /** The sender that the packets claim to have: a workload on a different host. */
  readonly friend: { readonly host: TestHost; readonly ip: string; readonly mac: string };
  /** A host that is not on the network. */
  readonly stranger: TestHost;
}

/** Number of packets in each attempt. */
const SHOTS = 5;
/** The user `nobody` of Debian. */
const PLAIN_USER = ["--reuid=65534", "--regid=65534", "--clear-groups"];

/** Tries to deliver forged packets to a workload. */
export class Forger implements Disposable {
  readonly #target: ForgeryTarget;
  readonly #receiver: UdpSocket;
  readonly #payload: Uint8Array<ArrayBuffer>;

  constructor(target: ForgeryTarget) {
    this.#target = target;
    this.#receiver = UdpSocket.open(target.netns, { ip: target.ip, port: FORGED_PORT });
    this.#payload = forgedVxlan({
      vni: target.vni,
      toMac: target.mac,
      fromMac: target.friend.mac,
      toIp: target.ip,
      fromIp: target.friend.ip,
    });
  }

  /** All attempts by name. Each returns how many of its packets were delivered. */
  get attempts(): Readonly<Record<string, () => Promise<number>>> {
    const { host, friend, stranger } = this.#target;
    return {
      "a stranger's UDP": () => this.#byUdp(stranger, host.address),
      "a stranger's UDP from the network's port": () => this.#byUdp(stranger, host.address, "port"),
      "a stranger's frames in the peer's name": () => this.#byFrames(stranger),
      "a member host's UDP": () => this.#byUdp(friend.host, host.address),
      "a member host's frames from the network's port": () => this.#byFrames(friend.host),
      "a plain user on a member host, to its peer": () =>
        this.#byPlainUser(friend.host, host.address),
      "a plain user on the host itself, to its own VTEP": () =>
        this.#byPlainUser(host, host.address),
      "a plain user on the host itself, over 127.0.0.1": () => this.#byPlainUser(host, "127.0.0.1"),
      "the host itself over 127.0.0.1, from the network's port at a different address": () =>
        this.#byUdp(host, "127.0.0.1", "port", "127.0.0.2"),
    };
  }

  /** Counts the packets that came through since the last call. Waits longer for `expected` ones. */
  delivered(expected = 0): number {
    return this.#receiver.count(expected);
  }

  /** Sends the payload by any other means. Returns how many packets were delivered. */
  async try(send: (payload: Uint8Array<ArrayBuffer>) => void | Promise<void>): Promise<number> {
    this.delivered();
    for (let shot = 0; shot < SHOTS; shot++) await send(this.#payload);
    return this.delivered();
  }

  async #byUdp(
    from: TestHost,
    to: string,
    source: "any" | "port" = "any",
    ip = "0.0.0.0",
  ): Promise<number> {
    const { port } = this.#target;
    try {
      using socket = UdpSocket.open(from.netns, source === "any" ? undefined : { ip, port });
      return await this.try((payload) => void socket.send(payload, to, port));
    } catch (error) {
      // The VXLAN device has the port.
      if (error instanceof SocketError && error.errno === EADDRINUSE) return 0;
      throw error;
    }
  }

  async #byFrames(from: TestHost): Promise<number> {
    const { host, friend, port } = this.#target;
    const path = { fromIp: friend.host.address, toIp: host.address, fromPort: port, toPort: port };
    const macs = { fromMac: hardwareAddress(from), toMac: hardwareAddress(host) };
    using socket = FrameSocket.open(from.netns, "eth0");
    return await this.try((payload) => void socket.send(forgedUdp({ ...path, ...macs }, payload)));
  }

  async #byPlainUser(from: TestHost, to: string): Promise<number> {
    const file = "/run/forged-packets";
    const bytes = this.#payload.length;
    const all = new Uint8Array(SHOTS * bytes);
    for (let shot = 0; shot < SHOTS; shot++) all.set(this.#payload, shot * bytes);
    Deno.writeFileSync(from.path(file), all, { mode: 0o644 });
    // Each write is a packet. One program sends them all, because starting a program takes long.
    const send = `exec dd if=${file} bs=${bytes} >/dev/udp/${to}/${this.#target.port}`;
    this.delivered();
    // The shell fails if the kernel refuses the packet at once.
    await from.output(["setpriv", ...PLAIN_USER, "bash", "-c", send]);
    return this.delivered();
  }

  [Symbol.dispose](): void {
    this.#receiver.close();
  }
}

/** The MAC address of a host's underlay device. */
export function hardwareAddress(host: TestHost): string {
  return Deno.readTextFileSync(host.path("/sys/class/net/eth0/address")).trim();
}
