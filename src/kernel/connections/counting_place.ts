import { messageOf } from "../../base/mod.ts";
import type { NftElement } from "../../lib/netlink/mod.ts";
import { hasName, isLack, type Namespace, type TableOutcome } from "../access/mod.ts";
import {
  BRIDGE_NETFILTER,
  FAMILIES,
  readElements,
  readFullness,
  REFUSED_KINDS,
  RULES_TABLE,
  wrongSettings,
} from "../rules/mod.ts";
import { Counters, type CountersOptions, type Period, type TableFamily } from "./counters.ts";
import type { PlaceKind } from "./network_log.ts";
import type { TablePlan } from "./table.ts";

/** Gets what a place has counted. */
export interface PlaceReader {
  /** Called after the periods have ended, so that no verdict is missing. */
  take(periods: readonly Period[]): Promise<void> | void;
  /** The table was deleted by someone else. */
  onLoss(): void;
  /** Whether an earlier agent has left a table. */
  expectsTable(): boolean;
  /** The place now has a table, or no longer. */
  onTable(exists: boolean): void;
}

/** One place, whose namespace can come, go and be replaced. It holds nothing open while it has no table. No two calls may overlap. */
export class CountingPlace {
  readonly place: PlaceKind;
  /** The name of its namespace; null: the host's. */
  readonly name: string | null;
  /** What it should count. Undefined: nothing. */
  plan: TablePlan | undefined;
  /** Why the kernel does not have the plan. */
  failure: string | null = null;
  readonly #options: CountersOptions;
  readonly #reader: PlaceReader;
  #counters: Counters | null = null;
  /** Whether it has looked for the table of an earlier agent. */
  #hasLooked = false;
  /** Whether the sandbox's settings are known to be those that the table needs. */
  #hasSettings = false;

  constructor(
    place: PlaceKind,
    name: string | null,
    options: CountersOptions,
    reader: PlaceReader,
  ) {
    this.place = place;
    this.name = name;
    this.#options = options;
    this.#reader = reader;
  }

  /** Null: it has no table. */
  get open(): { readonly namespace: Namespace; readonly family: TableFamily | null } | null {
    const counters = this.#counters;
    return counters && { namespace: counters.namespace, family: counters.family };
  }

  readAgain(): void {
    this.#counters?.readAgain();
    this.#hasSettings = false;
    this.failure = null;
  }

  /** Takes over the table of an earlier agent, and lets go of one that is not wanted, or whose namespace has lost its name. */
  async review(): Promise<void> {
    await this.#attempt(async () => {
      if (!this.#hasLooked) {
        const isMissing = (this.#open()?.family ?? null) === null;
        if (isMissing && this.#reader.expectsTable()) this.#reader.onLoss();
        this.#hasLooked = true;
      }
      const counters = this.#counters;
      if (counters === null) return;
      const { host } = this.#options;
      const isNamed = this.name === null || hasName(host, counters.namespace, this.name);
      if (this.plan !== undefined && isNamed) return;
      await this.#remove(counters);
      this.close();
    });
  }

  /**
   * Gives the kernel the plan.
   *
   * @param ruled in a sandbox with rules, the family of their table. Their settings decide which family gets the packets.
   */
  async install(ruled?: TableFamily): Promise<TableOutcome> {
    const { plan } = this;
    if (plan === undefined || this.failure !== null) return "right";
    return await this.#attempt(async () => {
      const counters = this.#open();
      if (counters === null) return "right";
      if (ruled !== undefined && (counters.family ?? ruled) !== ruled) await this.#remove(counters);
      const outcome = counters.isRight(plan) ? "right" : await this.#set(counters, plan, ruled);
      const isRepair = this.#noteLoss(counters);
      if (this.place === "sandbox" && ruled === undefined) this.#track(counters);
      else this.#hasSettings = false;
      this.#reader.onTable(true);
      return isRepair ? "repaired" : outcome;
    }) ?? "right";
  }

  /** Ends the running period. */
  async turn(): Promise<void> {
    const [counters, plan] = [this.#counters, this.plan];
    if (counters === null || plan === undefined) return;
    await this.#attempt(async () => await this.#reader.take(await counters.turn(plan)));
  }

  /** What {@linkcode install} would do. */
  async preview(): Promise<readonly string[]> {
    if (this.plan === undefined || this.#counters === null) return [];
    const lines = await this.#counters.preview(this.plan).catch(() => []);
    return lines.map((line) => `${this.name ?? "host"}: ${line}`);
  }

  /** All that the rules of a sandbox have counted as refused; null if they cannot be read. */
  readRefusals(): readonly NftElement[] | null {
    const counters = this.#counters;
    if (!counters?.family) return null;
    const table = { family: counters.family, name: RULES_TABLE };
    try {
      return Object.values(REFUSED_KINDS).flatMap((set) =>
        readElements(counters.connection, table, set)
      );
    } catch (error) {
      if (isLack(error)) return [];
      throw error;
    }
  }

  /** How full its connection table is, in percent. */
  readFullness(): number {
    return this.#counters ? readFullness(this.#options.host, this.#counters.namespace) : 0;
  }

  /** Spares the frames of a default-allow network the hooks of `br_netfilter` again. Rules would be bypassed without them. */
  untrack(): void {
    const { host } = this.#options;
    const namespace = this.name === null ? null : host.openNamed(this.name);
    if (namespace === null) return;
    try {
      for (const name of host.readSysctls(namespace, BRIDGE_NETFILTER).keys()) {
        host.writeSysctl(namespace, name, "0");
      }
    } finally {
      namespace.close();
    }
  }

  /** The kernel keeps the table. */
  close(): void {
    this.#counters?.close();
    this.#counters = null;
    this.#hasSettings = false;
  }

  #open(): Counters | null {
    if (this.#counters !== null) return this.#counters;
    const { host } = this.#options;
    const namespace = this.name === null ? host.openHostNamespace() : host.openNamed(this.name);
    return this.#counters = namespace && new Counters(this.#options, namespace);
  }

  async #set(counters: Counters, plan: TablePlan, ruled?: TableFamily): Promise<TableOutcome> {
    const known = this.place === "sandbox" ? ruled ?? counters.family : "inet";
    if (known !== null) return await counters.set(known, plan);
    const [bridge, inet] = FAMILIES;
    try {
      return await counters.set(bridge, plan);
    } catch (error) {
      const canPassToInet = this.#options.host.readSysctls(counters.namespace, BRIDGE_NETFILTER);
      if (!isLack(error) || canPassToInet.size === 0) throw error;
      return await counters.set(inet, plan);
    }
  }

  #track({ namespace, family }: Counters): void {
    if (this.#hasSettings || family === null) return;
    const { host } = this.#options;
    for (const [name, value] of wrongSettings(host, namespace, { family })) {
      host.writeSysctl(namespace, name, value);
    }
    this.#hasSettings = true;
  }

  async #remove(counters: Counters): Promise<void> {
    await counters.remove((periods) => this.#reader.take(periods));
    this.#noteLoss(counters);
    this.#reader.onTable(false);
    this.#hasSettings = false;
  }

  #noteLoss(counters: Counters): boolean {
    if (!counters.hasLostCounts) return false;
    counters.hasLostCounts = false;
    this.#reader.onLoss();
    return true;
  }

  /** The next audit tries again. */
  async #attempt<Result>(work: () => Promise<Result>): Promise<Result | null> {
    try {
      return await work();
    } catch (error) {
      this.failure = messageOf(error);
      if (this.plan === undefined) this.close();
      return null;
    }
  }
}
