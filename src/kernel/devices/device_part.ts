import { type Clock, type Id, itemOf, messageOf, shortageOf } from "../../base/mod.ts";
import type { DeviceStatus, KnownFault, ProjectedDevice } from "../../model/mod.ts";
import { faultIf } from "../../protocol/mod.ts";
import { createOwned, hasIpv6 } from "../access/mod.ts";
import type { HostNamespace } from "../host_namespace/mod.ts";
import {
  type DesiredDeviceTunnel,
  isTunnelName,
  type KernelPart,
  networkAlias,
  type Round,
  sandboxName,
} from "../round/mod.ts";
import { watchPorts } from "./host_share.ts";
import { lastUseOf } from "./last_use.ts";
import { DeviceLedger, type LedgerFile } from "./ledger.ts";
import { LiveTunnel, type LiveTunnelOptions } from "./live_tunnel.ts";
import { findKernelLack, findPortConflict } from "./preflight.ts";

/** What a {@linkcode DevicePart} works with. */
export interface DevicePartOptions
  extends Pick<LiveTunnelOptions, "host" | "slicer" | "hostConnection" | "onNews"> {
  readonly clock: Clock;
  readonly hostNamespace: Pick<HostNamespace, "offer">;
  readonly file: LedgerFile;
}

/** The tunnels of this host. It comes before the endpoints, which connect their namespaces to the networks. */
export class DevicePart implements KernelPart {
  readonly ledger: DeviceLedger;
  readonly #options: DevicePartOptions;
  readonly #hasIpv6: boolean;
  /** By namespace. */
  readonly #tunnels = new Map<string, LiveTunnel>();
  /** Why a tunnel is not as wanted, by network. Like a problem, it is retried only in a round over everything. */
  readonly #failures = new Map<Id, string>();
  #wanted: readonly DesiredDeviceTunnel[] = [];
  #hasNews = false;

  constructor(options: DevicePartOptions) {
    this.#options = options;
    this.#hasIpv6 = hasIpv6(options.host);
    this.ledger = new DeviceLedger(options.file, options.clock);
  }

  get hasWork(): boolean {
    return this.#hasNews;
  }

  readAgain(): void {
    this.ledger.readAgain();
    for (const live of this.#tunnels.values()) live.readAgain();
  }

  poll(): readonly string[] {
    this.#hasNews ||= this.#tunnels.values().some((live) => live.hasExpiredPeer || !live.isNamed);
    return [];
  }

  look({ desired: { deviceTunnels = [] } }: Round): Promise<void> {
    const share = watchPorts(deviceTunnels.map(({ port }) => port));
    this.#options.hostNamespace.offer("devices", 4, share);
    if (this.#hasIpv6) this.#options.hostNamespace.offer("devices", 6, share);
    return Promise.resolve();
  }

  async plan({ desired: { deviceTunnels = [] } }: Round): Promise<readonly string[]> {
    const lines: string[] = [];
    for (const wanted of deviceTunnels) {
      const live = this.#tunnels.get(wanted.namespace);
      lines.push(...await live?.plan(wanted) ?? [`${wanted.namespace}: create the tunnel`]);
    }
    return lines;
  }

  async apply(round: Round): Promise<void> {
    this.#hasNews = false;
    this.#wanted = round.desired.deviceTunnels ?? [];
    // Removals come first, because they may free a port.
    for (const [name, live] of this.#tunnels) {
      if (live.isNamed && this.#wanted.some((one) => one.networkId === live.networkId)) continue;
      await this.#cutOff(name, round, async () => {
        await live.remove();
        this.#tunnels.delete(name);
        round.note(name, 1, []);
      });
    }
    for (const wanted of this.#wanted) {
      if (round.isOverAll || !this.#failures.has(wanted.networkId)) await this.#keep(wanted, round);
    }
    if (this.#wanted.length === 0) return;
    if (round.isOverAll) {
      this.ledger.pruneLastUses((id) =>
        this.#wanted.some(({ devices }) => itemOf(devices, id) !== undefined)
      );
    }
    // A full disk has a fault of its own, and the next round tries again.
    this.ledger.save();
  }

  faults(): readonly KnownFault[] {
    if (this.#wanted.length === 0) return [];
    const faults = [...faultIf("device-blocks-unreadable", this.ledger.damage)];
    for (const { networkId, networkName: subject, devices } of this.#wanted) {
      const reason = this.#failures.get(networkId);
      if (reason !== undefined) {
        faults.push({ code: "device-tunnel-down", subject, arguments: { reason } });
      }
      for (const device of this.ledger.blockedIds.flatMap((id) => itemOf(devices, id) ?? [])) {
        if (!this.ledger.isBlocked(device)) continue;
        faults.push({
          code: "device-blocked",
          subject: device.name,
          arguments: { network: subject },
        });
      }
    }
    return faults;
  }

  /** Why this host could not run a network's tunnel on a port, or null. Changes nothing. */
  async preflight(networkId: Id, port: number): Promise<string | null> {
    const { host } = this.#options;
    if (this.#tunnelOf(networkId)?.installed?.port === port) return null;
    return await findKernelLack(host) ?? findPortConflict(host, port);
  }

  /** Why the kernel lacks a tunnel's revision, or null if it has that or a later one. A null revision stands for no tunnel. */
  findLag(networkId: Id, revision: number | null): string | null {
    const live = this.#tunnelOf(networkId);
    if (revision !== null) {
      if ((live?.installed?.revision ?? -1) >= revision) return null;
      return this.#failures.get(networkId) ??
        "The kernel has not applied the change. Run `agent doctor`";
    }
    // An earlier process may have left a namespace that this part has never opened.
    const hasLeftover = this.#options.host.listNamed().some((name) =>
      isTunnelName(name) &&
      !this.#wanted.some((one) => one.namespace === name)
    );
    return live !== undefined || hasLeftover
      ? "The tunnel could not be deleted. Run `agent doctor`"
      : null;
  }

  /** The handshakes and traffic of these devices. */
  async readStatus(
    networkId: Id,
    devices: readonly ProjectedDevice[],
  ): Promise<readonly DeviceStatus[]> {
    const live = this.#tunnelOf(networkId);
    const peers = new Map(
      (live?.installed ? await live.readPeers() : []).map((one) => [one.publicKey, one]),
    );
    const nowMs = this.#options.clock.nowMs();
    return devices.map((device) => {
      const peer = peers.get(device.publicKey);
      // An earlier use must not hide handshakes that arrive now and fail.
      const { lastHandshakeMs = null, receivedBytes = 0, sentBytes = 0 } = peer?.receivedBytes
        ? peer
        : lastUseOf(peer) ?? this.ledger.lastUseOf(device) ?? peer ?? {};
      const handshakeAgeMs = lastHandshakeMs === null ? null : Math.max(0, nowMs - lastHandshakeMs);
      return {
        id: device.id,
        handshakeAgeMs,
        receivedBytes,
        sentBytes,
        isBlocked: this.ledger.isBlocked(device),
      };
    });
  }

  /** Has the next round cut a device off. @returns why the block is not on disk, or null */
  block(device: ProjectedDevice): string | null {
    this.ledger.block(device);
    this.readAgain();
    return this.ledger.save();
  }

  /** Whether the kernel may still pass a device's packets. */
  async mayPass(networkId: Id, { publicKey }: ProjectedDevice): Promise<boolean> {
    const live = this.#tunnelOf(networkId);
    if (live === undefined) return true;
    return live.isUp && (await live.readPeers()).some((peer) => peer.publicKey === publicKey);
  }

  close(): void {
    if (this.#wanted.length > 0) this.ledger.save(0);
    for (const live of this.#tunnels.values()) live.close();
    this.#tunnels.clear();
  }

  #tunnelOf(networkId: Id): LiveTunnel | undefined {
    return this.#tunnels.values().find((live) => live.networkId === networkId);
  }

  async #keep(wanted: DesiredDeviceTunnel, round: Round): Promise<void> {
    const { namespace: name, networkId } = wanted;
    try {
      const live = this.#tunnelOf(networkId) ?? await this.#open(wanted, round);
      // The notification of a foreign change may not have arrived yet. The second attempt reads the kernel.
      await live.set(wanted, round).catch(() => live.set(wanted, round));
      this.#failures.delete(networkId);
    } catch (error) {
      if (shortageOf(error) !== null) throw error;
      this.#failures.set(networkId, messageOf(error));
      await this.#cutOff(name, round, async () => await this.#tunnels.get(name)?.shutDown());
    }
  }

  /** If this fails, devices may keep access that they should have lost, so the host does not count as up to date. */
  async #cutOff(name: string, { problems }: Round, work: () => Promise<void>): Promise<void> {
    if (problems.has(name)) return;
    await work().catch((error) => problems.set(name, `namespace ${name}`, [messageOf(error)]));
  }

  async #open(wanted: DesiredDeviceTunnel, round: Round): Promise<LiveTunnel> {
    const { namespace: name, networkId, networkName } = wanted;
    const { host } = this.#options;
    const namespace = host.openNamed(name) ?? createOwned(host, name, networkAlias(networkId));
    const onNews = (): void => {
      this.#hasNews = true;
      this.#options.onNews();
    };
    const live = new LiveTunnel({ ...this.#options, ledger: this.ledger, name, namespace, onNews });
    if (live.networkId === null) {
      live.close();
      throw new Error(`The namespace ${name} does not belong to the agent. Rename or delete it`);
    }
    if (live.networkId !== networkId) {
      // A network of the same name was deleted while no agent ran.
      await live.remove().finally(() => live.close());
      return this.#open(wanted, round);
    }
    this.#tunnels.set(name, live);
    round.names.add(sandboxName(networkName));
    return live;
  }
}
