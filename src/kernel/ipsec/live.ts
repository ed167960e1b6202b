import { type Cancel, inTurns } from "../../base/mod.ts";
import {
  Connection,
  decodeXfrmNotifications,
  dumpPolicies,
  dumpSas,
  getPolicy,
  getSa,
  NetlinkError,
  type Policy,
  type Sa,
  TableDigest,
  type Transport,
  XFRMNLGRP_EXPIRE,
  XFRMNLGRP_POLICY,
  XFRMNLGRP_SA,
  type XfrmNotification,
} from "../../lib/netlink/mod.ts";
import type { Host, Namespace } from "../access/mod.ts";
import { UNWORN } from "./limits.ts";
import {
  IpsecPicture,
  type PicturePolicy,
  type PictureSa,
  policyKey,
  readPicturePolicy,
  readPictureSa,
  saKey,
} from "./picture.ts";

/** Slots and ports whose state in the kernel differed from the picture. */
export interface IpsecNews {
  /** The tables were read again completely, so everything may have changed. */
  readonly full: boolean;
  readonly slots: ReadonlySet<number>;
  readonly ports: ReadonlySet<number>;
}

/** Maximum number of objects to read one by one. For more, a dump is quicker. */
const SINGLE_READS_MAX = 500;

/** Maximum number of objects to process before a pause: less than 1 ms of work. */
const OBJECTS_PER_TURN = 256;

/** Maximum number of requests per send. Their acks fit into the receive buffer of our sockets, 8 MiB. */
const REQUESTS_PER_SEND = 4_000;

/**
 * The host's IPsec state. Acks and notifications keep a picture of it up to date.
 *
 * A notification comes late, so the object that it is about is read again. Those that our own requests cause
 * are left out, because their acks came before. A flush is a single message: then everything is dumped, and
 * little is left to dump.
 */
export class LiveIpsec {
  readonly connection: Connection;
  #picture = new IpsecPicture();
  readonly #portId: number;
  readonly #onNews: () => void;
  readonly #cancelWatch: Cancel;
  #stale = true;
  /** The tables are being read. Until that ends, the picture is incomplete. */
  #isDumping = false;
  /** An outbound policy may have gone without our request. The kernel may still use routes found under it. */
  #hasOldRoutes = false;
  readonly #sasToRead = new Map<string, Sa>();
  readonly #policiesToRead = new Map<string, Policy>();
  readonly #nearEnd = new Set<string>();
  readonly #dumped = { sas: new TableDigest(), policies: new TableDigest(), changes: -1 };

  /** @throws when the kernel has no IPsec */
  constructor(
    host: Pick<Host, "openXfrmTransport" | "watchOthers">,
    namespace: Namespace,
    onNews: () => void,
  ) {
    this.#onNews = onNews;
    const transport: Transport = host.openXfrmTransport(namespace);
    this.#portId = transport.portId;
    this.connection = new Connection(transport, { requestsPerSend: REQUESTS_PER_SEND });
    try {
      // Watch before the first dump, so that no change is missed. ACQUIRE is not watched: with a listener,
      // the kernel would make larval SAs.
      this.#cancelWatch = host.watchOthers(
        namespace,
        {
          family: "xfrm",
          groups: [XFRMNLGRP_SA, XFRMNLGRP_POLICY, XFRMNLGRP_EXPIRE],
          notCausedBy: this.#portId,
        },
        { onDatagram: (datagram) => this.#hear(datagram), onOverrun: () => this.#lose() },
      );
    } catch (error) {
      this.connection.close();
      throw error;
    }
  }

  /** The state as last seen. */
  get picture(): IpsecPicture {
    return this.#picture;
  }

  /** Whether {@linkcode look} has something to do. */
  get hasWork(): boolean {
    return this.#stale || this.#hasOldRoutes || this.#sasToRead.size > 0 ||
      this.#policiesToRead.size > 0;
  }

  /**
   * Whether the kernel may use routes that it found under a policy that has gone. It forgets them only when a
   * policy is inserted (as of Linux 6.18), so one of our own has to be set again. It reports this only once,
   * so act on it.
   */
  takeOldRoutes(): boolean {
    const had = this.#hasOldRoutes;
    this.#hasOldRoutes = false;
    return had;
  }

  /** Makes the next {@linkcode takeOldRoutes} return true. */
  noteOldRoutes(): void {
    this.#hasOldRoutes = true;
  }

  /** Makes the next {@linkcode look} read everything. */
  readAgain(): void {
    this.#stale = true;
  }

  /** Reads again what may have changed. */
  async look(pause: () => Promise<void>): Promise<IpsecNews> {
    if (this.#sasToRead.size + this.#policiesToRead.size > SINGLE_READS_MAX) this.#stale = true;
    const full = this.#stale && await this.#readAll(pause);
    const news = { full, slots: new Set<number>(), ports: new Set<number>() };
    for (const [key, sa] of [...this.#sasToRead]) {
      this.#sasToRead.delete(key);
      this.#lookAtSa(sa, news.slots);
      await pause();
    }
    for (const [key, policy] of [...this.#policiesToRead]) {
      this.#policiesToRead.delete(key);
      this.#lookAtPolicy(policy, news.ports);
      await pause();
    }
    return news;
  }

  /** Adds an SA that the kernel has acknowledged. */
  recordInstalled(
    { source, destination, spi, slot, port }:
      & Pick<
        PictureSa,
        "source" | "destination" | "spi" | "slot"
      >
      & { readonly port: number },
  ): void {
    const sa = { source, destination, spi, slot, port, larval: false, ...UNWORN };
    this.#nearEnd.delete(saKey(sa));
    this.#picture.setSa(sa);
  }

  /** Stops watching and closes the connection. The kernel keeps its state. */
  close(): void {
    this.#cancelWatch();
    this.connection.close();
  }

  /** @returns whether the tables had to be dumped again */
  async #readAll(pause: () => Promise<void>): Promise<boolean> {
    this.#stale = false;
    try {
      if (await this.#isAsDumped(pause)) return false;
      await this.#dump(pause);
      return true;
    } catch (error) {
      this.#stale = true;
      throw error;
    }
  }

  /** Whether the kernel's tables and the picture are unchanged since the last dump. */
  async #isAsDumped(pause: () => Promise<void>): Promise<boolean> {
    const { sas, policies, changes } = this.#dumped;
    if (changes !== this.#picture.changes) return false;
    return await this.connection.isAsNoted(dumpSas(), sas, pause) &&
      await this.connection.isAsNoted(dumpPolicies(), policies, pause);
  }

  async #dump(pause: () => Promise<void>): Promise<void> {
    this.#isDumping = true;
    try {
      await this.#readTables(pause);
    } finally {
      this.#isDumping = false;
    }
  }

  async #readTables(pause: () => Promise<void>): Promise<void> {
    this.#sasToRead.clear();
    this.#policiesToRead.clear();
    const { sas, policies } = this.#dumped;
    const picture = new IpsecPicture();
    const turns = { perTurn: OBJECTS_PER_TURN, pause };
    await inTurns(await this.connection.dumpNoting(dumpSas(), sas, pause), turns, (sa) => {
      const found = readPictureSa(sa);
      if (found !== null) picture.setSa(this.#marked(found));
    });
    const all = await this.connection.dumpNoting(dumpPolicies(), policies, pause);
    await inTurns(all, turns, (policy) => {
      const found = readPicturePolicy(policy);
      if (found !== null) picture.setPolicy(found);
    });
    // If a notification was lost meanwhile, the next look has to dump again.
    this.#dumped.changes = this.#stale ? -1 : picture.changes;
    this.#picture = picture;
  }

  #marked(sa: PictureSa): PictureSa {
    return this.#nearEnd.has(saKey(sa)) ? { ...sa, nearEnd: true } : sa;
  }

  #lookAtSa(told: Sa, slots: Set<number>): void {
    const before = readPictureSa(told);
    if (before !== null) {
      slots.add(before.slot);
      this.#picture.removeSa(before.slot, before);
    }
    const now = absentAsNull(() => this.connection.get(getSa(told)));
    const found = now === null ? null : readPictureSa(now);
    if (found === null) return;
    slots.add(found.slot);
    this.#picture.setSa(this.#marked(found));
  }

  #lookAtPolicy(told: Policy, ports: Set<number>): void {
    const now = absentAsNull(() => this.connection.get(getPolicy(told)));
    const found = now === null ? null : readPicturePolicy(now);
    const before = readPicturePolicy(told);
    for (const one of [before, found]) if (one?.kind !== "stray" && one) ports.add(one.place.port);
    if (before !== null) this.#picture.removePolicy(before);
    if (found !== null) this.#picture.setPolicy(found);
  }

  #hear(datagram: Uint8Array): void {
    let told: readonly XfrmNotification[];
    try {
      told = decodeXfrmNotifications(datagram, this.#portId);
    } catch {
      // A datagram that cannot be decoded may have been about anything.
      return this.#lose();
    }
    for (const notification of told) this.#take(notification);
  }

  #lose(): void {
    this.#stale = true;
    this.#hasOldRoutes = true;
    // A lost notification may have said that an SA is near its end, which no digest covers. So dump again.
    this.#dumped.changes = -1;
    this.#onNews();
  }

  #take(notification: XfrmNotification): void {
    switch (notification.kind) {
      case "sa":
        return this.#readSaAgain(notification.sa);
      case "sa-expired": {
        const sa: Sa = { ...notification.sa, aead: null, larval: true, replay: null };
        const found = readPictureSa(sa);
        if (found !== null && notification.limit === "soft") this.#nearEnd.add(saKey(found));
        return this.#readSaAgain(sa);
      }
      case "policy":
        return this.#readPolicyAgain(notification.policy, notification.change === "removed");
      case "policy-expired":
        return this.#readPolicyAgain(notification.policy, notification.limit === "hard");
      case "sas-flushed":
      case "policies-flushed":
        return this.#lose();
    }
  }

  #readSaAgain(sa: Sa): void {
    const told = readPictureSa(sa);
    if (told === null) return;
    this.#sasToRead.set(saKey(told), sa);
    this.#onNews();
  }

  #readPolicyAgain(policy: Policy, isGone: boolean): void {
    if (isGone && policy.direction === "out") this.#hasOldRoutes = true;
    const told = readPicturePolicy(policy);
    const isOurs = told !== null && (this.#isDumping || !isForeign(told, this.#picture));
    if (isOurs) this.#policiesToRead.set(policyKey(told), policy);
    if (this.hasWork) this.#onNews();
  }
}

function isForeign(told: PicturePolicy, picture: IpsecPicture): boolean {
  return told.kind !== "stray" && told.slot === null &&
    !picture.policies(told.place.port).has(policyKey(told));
}

function absentAsNull<T>(get: () => T): T | null {
  try {
    return get();
  } catch (error) {
    if (error instanceof NetlinkError && (error.code === "ESRCH" || error.code === "ENOENT")) {
      return null;
    }
    throw error;
  }
}
