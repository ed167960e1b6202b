import {
  changesBetween,
  type Id,
  SecretBytes,
  type Slicer,
  type Table,
  walk,
} from "../../base/mod.ts";
import { bootKeyPair } from "../../lib/esp/mod.ts";
import {
  Connection,
  deleteLink,
  dumpMarkRules,
  dumpNftElements,
  dumpRoutes,
  filterDump,
  findLinkAt,
  getLink,
  NetlinkError,
  type Request,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_LINK,
  setLink,
  throwIfRefused,
} from "../../lib/netlink/mod.ts";
import {
  dumpWireGuard,
  getWireGuardFamily,
  joinWireGuardDump,
  setListener,
  type WireGuardLink,
  type WireGuardPeer,
  type WireGuardState,
} from "../../lib/wireguard/mod.ts";
import type { ProjectedDevice } from "../../model/mod.ts";
import { deviceExpiryOf } from "../../protocol/mod.ts";
import {
  deleteOwnLinks,
  formatStep,
  hasName,
  type Host,
  KeptNamespace,
  KeptTables,
  type Namespace,
  readMark,
  type Step,
  type StepLog,
} from "../access/mod.ts";
import {
  type DesiredDeviceTunnel,
  DEVICE_LINK,
  DEVICE_UPLINK,
  networkOfAlias,
} from "../round/mod.ts";
import { DEVICE_TABLE, deviceTable, FILTERED, VALID } from "./filter.ts";
import { lastUseOf } from "./last_use.ts";
import type { DeviceLedger } from "./ledger.ts";
import { createTunnelLink, LINK_INDEX, planRouting, SETTINGS } from "./plan_link.ts";
import { installedAs, type InstalledDevices, planElements, planPeers } from "./plan_peers.ts";
import { explainLinkError, findPortConflict } from "./preflight.ts";

/** Maximum difference between an element's timeout and its device's expiry. More means that the clock has jumped. */
const TOLERANCE_MS = 5_000;

/** Devices, by whether they have access now. */
type Admission = Readonly<Record<"admitted" | "refused", readonly ProjectedDevice[]>>;

/** What a {@linkcode LiveTunnel} works with. */
export interface LiveTunnelOptions {
  readonly host: Host;
  readonly slicer: Slicer;
  readonly hostConnection: Connection;
  readonly ledger: DeviceLedger;
  /** The name of the namespace. */
  readonly name: string;
  /** The tunnel takes it over. */
  readonly namespace: Namespace;
  /** Called when another program may have changed something. */
  readonly onNews: () => void;
}

/** One network's tunnel in the kernel. */
export class LiveTunnel {
  /** The network that the namespace is marked with. Null: it does not belong to the agent. */
  readonly networkId: Id | null;
  readonly #options: LiveTunnelOptions;
  readonly #opened: DisposableStack;
  readonly #connection: Connection;
  readonly #generic: Connection;
  readonly #kept: KeptNamespace;
  readonly #tables: KeptTables;
  #installed: DesiredDeviceTunnel | null = null;
  /** The devices that have a WireGuard peer and a set element. */
  readonly #admitted = new Set<Id>();
  #nextExpiryMs = Infinity;

  constructor(options: LiveTunnelOptions) {
    const { host, namespace, slicer } = this.#options = options;
    using opened = new DisposableStack();
    const own = <One extends { close(): void }>(one: One): One =>
      opened.adopt(one, () => one.close());
    own(namespace);
    const connection = this.#connection = own(new Connection(host.openTransport(namespace)));
    this.#generic = own(new Connection(host.openGenericTransport(namespace)));
    this.networkId = networkOfAlias(readMark(connection));
    this.#kept = own(
      new KeptNamespace({ ...options, connection }, {
        groups: [RTNLGRP_LINK, RTNLGRP_IPV4_ROUTE],
        isNews: (one) =>
          one.kind === "route"
            ? one.route.table === FILTERED
            : one.kind === "link" && one.link.index === LINK_INDEX,
      }),
    );
    const onNews = (): void => {
      this.#kept.readAgain();
      options.onNews();
    };
    this.#tables = own(new KeptTables([DEVICE_TABLE], { host, namespace, slicer, onNews }));
    this.#opened = opened.move();
  }

  /** What the kernel was last given in full. Null before that, and after a failure. */
  get installed(): DesiredDeviceTunnel | null {
    return this.#installed;
  }

  /** Whether its namespace still has its name. */
  get isNamed(): boolean {
    const { host, namespace, name } = this.#options;
    return hasName(host, namespace, name);
  }

  /** Whether the kernel's link exists and is up. */
  get isUp(): boolean {
    return findLinkAt(this.#connection, LINK_INDEX)?.up === true;
  }

  /** Whether a device has expired whose peer is still there. */
  get hasExpiredPeer(): boolean {
    return this.#installed !== null && this.#nextExpiryMs <= this.#options.ledger.nowMs();
  }

  /** Makes the next change read the kernel. WireGuard sends no notifications, so only this finds a foreign peer. */
  readAgain(): void {
    this.#kept.readAgain();
    this.#tables.readAgain();
  }

  /** What {@linkcode set} would do, one line for each operation. Until the filter and the link exist, it lists only those. */
  async plan(wanted: DesiredDeviceTunnel): Promise<readonly string[]> {
    const base = await this.#planBase(wanted);
    if (base.length > 0) return base.flatMap(formatStep);
    const state = await this.#readState(this.#generic);
    return [
      ...this.#planListener(wanted, state),
      ...this.#planDevices(this.#admissionOfAll(wanted).admitted, await this.#readDevices(state)),
      ...this.#planRouting(wanted),
    ].flatMap(formatStep);
  }

  /** Makes the kernel right. @throws if it is not right afterwards */
  async set(wanted: DesiredDeviceTunnel, log: StepLog): Promise<void> {
    const aim = [wanted.range, wanted.port, wanted.privateKey, wanted.nameServer].join();
    const known = this.#kept.isRightFor(aim) && !this.hasExpiredPeer ? this.#installed : null;
    try {
      if (known === null) await this.#setAll(wanted, aim, log);
      else if (known.devices !== wanted.devices) {
        await this.#setChanged(known.devices, wanted.devices, log);
      }
      this.#installed = wanted;
    } catch (error) {
      this.#installed = null;
      this.readAgain();
      throw error;
    }
  }

  /** The kernel's peers. It uses its own socket, because a round may be in the middle of a dump. */
  async readPeers(): Promise<readonly WireGuardPeer[]> {
    const { host, namespace } = this.#options;
    const connection = new Connection(host.openGenericTransport(namespace));
    return (await this.#readState(connection).finally(() => connection.close())).peers;
  }

  /** Cuts off all devices until the next {@linkcode set}. */
  async shutDown(): Promise<void> {
    if (!this.isUp) return;
    await this.#connection.requestOffThread(setLink(LINK_INDEX, { up: false }));
  }

  /** Deletes the links first, because a process may keep the namespace alive. The name goes last, so that the next agent finds what is left. */
  async remove(): Promise<void> {
    const { host, slicer, name } = this.#options;
    await slicer.offThread(async () => {
      await deleteOwnLinks(this.#connection);
      await this.#connection.batchOffThread([deleteLink(DEVICE_UPLINK)]);
    });
    if (this.isNamed) host.deleteNamed(name);
    this.close();
  }

  /** Stops watching. The kernel goes on forwarding. */
  close(): void {
    this.#opened.dispose();
  }

  async #setAll(wanted: DesiredDeviceTunnel, aim: string, log: StepLog): Promise<void> {
    this.#kept.watch();
    this.#kept.begin(aim);
    await this.#apply(await this.#planBase(wanted), log);
    const state = await this.#readState(this.#generic);
    await this.#apply(this.#planListener(wanted, state), log);
    const found = await this.#readDevices(state);
    this.#admitted.clear();
    this.#nextExpiryMs = Infinity;
    const { admitted, refused } = this.#admissionOfAll(wanted);
    this.#keepLastUses(refused, state.peers);
    await this.#admit(admitted, found, log);
    await this.#apply(this.#planRouting(wanted), log);
    this.#kept.complete();
  }

  async #setChanged(
    before: Table<ProjectedDevice>,
    after: Table<ProjectedDevice>,
    log: StepLog,
  ): Promise<void> {
    const { removed, added } = changesBetween(before, after);
    const found = installedAs(removed.filter(({ id }) => this.#admitted.delete(id)));
    const { admitted, refused } = this.#admissionOf(added);
    if (refused.some(({ publicKey }) => found.peers.has(publicKey))) {
      this.#keepLastUses(refused, (await this.#readState(this.#generic)).peers);
    }
    await this.#admit(admitted, found, log);
  }

  #admissionOf(
    devices: readonly ProjectedDevice[],
  ): Admission {
    const admitted = new Set(this.#options.ledger.admitted(devices));
    return { admitted: [...admitted], refused: devices.filter((one) => !admitted.has(one)) };
  }

  #keepLastUses(devices: readonly ProjectedDevice[], peers: readonly WireGuardPeer[]): void {
    const byKey = new Map(peers.map((peer) => [peer.publicKey, peer]));
    for (const { id, publicKey } of devices) {
      const use = lastUseOf(byKey.get(publicKey));
      if (use !== undefined) this.#options.ledger.keepLastUse(id, use);
    }
  }

  async #admit(
    devices: readonly ProjectedDevice[],
    found: InstalledDevices,
    log: StepLog,
  ): Promise<void> {
    // Expiries, blocks and clock changes are not repairs.
    await this.#apply(this.#planDevices(devices, found), {
      note: (where, count) => log.note(where, count, []),
    });
    for (const device of devices) {
      this.#admitted.add(device.id);
      this.#nextExpiryMs = Math.min(this.#nextExpiryMs, deviceExpiryOf(device));
    }
  }

  #admissionOfAll({ devices }: DesiredDeviceTunnel): Admission {
    return this.#admissionOf(walk(devices));
  }

  /** The filter, and then the link. */
  async #planBase({ nameServer }: DesiredDeviceTunnel): Promise<readonly Step[]> {
    const { host, hostConnection, namespace } = this.#options;
    const tables = [deviceTable(nameServer)];
    const link = findLinkAt(this.#connection, DEVICE_LINK) === null
      ? [createTunnelLink(namespace.fd)]
      : [];
    return [
      ...this.#stepOf(await this.#tables.plan(tables), () => this.#tables.set(tables)),
      ...this.#stepOf(link, async () => {
        // The link may still exist under another name.
        await deleteOwnLinks(this.#connection);
        await send(hostConnection, link);
      }).map((step): Step => ({ ...step, explain: (error) => explainLinkError(host, error) })),
    ];
  }

  /** Setting the link down ends the sessions of the old key. */
  #planListener({ privateKey, port }: DesiredDeviceTunnel, state: WireGuardState): readonly Step[] {
    const secret = new SecretBytes(Uint8Array.fromBase64(privateKey));
    if (state.port === port && state.publicKey === bootKeyPair(secret).publicKey.toBase64()) {
      return [];
    }
    const requests = [setListener(linkOn(this.#generic), secret, port)];
    return this.#stepOf(requests, async () => {
      await this.shutDown();
      await send(this.#generic, requests);
    });
  }

  /** The elements come first: they cut all removed devices at once, and their timeouts count from now. */
  #planDevices(devices: readonly ProjectedDevice[], found: InstalledDevices): readonly Step[] {
    const elements = planElements(devices, found, this.#options.ledger.nowMs());
    const peers = planPeers(linkOn(this.#generic), devices, found);
    return [
      ...this.#stepOf(elements, () => this.#tables.connection.transactOffThread(elements)),
      ...this.#stepOf(peers, () => send(this.#generic, peers)),
    ];
  }

  #planRouting({ range, port }: DesiredDeviceTunnel): readonly Step[] {
    const { host, name } = this.#options;
    const explain = (error: unknown): string | null =>
      error instanceof NetlinkError && error.code === "EADDRINUSE"
        ? findPortConflict(host, port)
        : null;
    return planRouting(name, range, {
      link: this.#connection.get(getLink(DEVICE_LINK)),
      settings: this.#kept.readSettings(SETTINGS.map(([setting]) => setting)),
      rules: this.#connection.dump(dumpMarkRules(4)),
      // The kernel refuses to dump a routing table that does not exist yet.
      routes: this.#connection.dump(
        filterDump(dumpRoutes({ family: 4 }), ({ table }) => table === FILTERED),
      ),
    }).map((step) => ({ ...step, explain }));
  }

  async #readState(generic: Connection): Promise<WireGuardState> {
    const { slicer } = this.#options;
    return joinWireGuardDump(
      await generic.dumpInParts(dumpWireGuard(linkOn(generic)), () => slicer.pause()),
    );
  }

  async #readDevices({ peers }: WireGuardState): Promise<InstalledDevices> {
    const { ledger, slicer } = this.#options;
    const nowMs = ledger.nowMs();
    const elements = await this.#tables.connection.dumpInParts(
      dumpNftElements(DEVICE_TABLE, VALID),
      () => slicer.pause(),
    );
    return {
      peers: new Map(peers.map(({ publicKey, allowed }) => [publicKey, allowed.join()])),
      presharedKeys: new Map(peers.map(({ publicKey, presharedKey }) => [publicKey, presharedKey])),
      expiries: new Map(
        elements.flat().map(({ key, remainingMs = Infinity }) => [key.join(), nowMs + remainingMs]),
      ),
      toleranceMs: TOLERANCE_MS,
    };
  }

  #stepOf(requests: readonly Request[], work: () => Promise<unknown>): readonly Step[] {
    const lines = requests.map((one) => one.describe());
    return lines.length === 0
      ? []
      : [{ where: this.#options.name, lines, run: async () => void await work() }];
  }

  async #apply(steps: readonly Step[], log: StepLog): Promise<void> {
    const failure = await this.#kept.apply(steps, log);
    if (failure !== null) throw new Error(failure);
  }
}

function linkOn(generic: Connection): WireGuardLink {
  return { familyId: generic.get(getWireGuardFamily()), name: DEVICE_LINK };
}

async function send(connection: Connection, requests: readonly Request[]): Promise<void> {
  throwIfRefused(await connection.batchOffThread(requests));
}
