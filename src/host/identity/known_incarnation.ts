import { shortageOf } from "../../base/mod.ts";
import type { Incarnation, ManagerRecord, Projection } from "../../model/mod.ts";
import { dialAddressOf, NodeError } from "../../protocol/trust/mod.ts";
import { HostError } from "../host_error.ts";
import type { ReceivedProjection } from "../leader/projection_assembly.ts";
import type { IdentityStore } from "./identity.ts";

/** The managers that a projection names. */
export interface NamedManagers
  extends Pick<ReceivedProjection, "managers" | "revision" | "isRootExposed" | "unexposedRoot"> {
  /** Incarnation of the cluster to which they belong. */
  readonly projection: Pick<Projection, "generation" | "incarnation">;
}

/**
 * The cluster's incarnation to which this node belongs, kept across restarts. All managers of an earlier
 * incarnation may come back with their old disks, a quorum and valid certificates. This node must ignore
 * them: their state is out of date, and their keys may have leaked.
 */
export class KnownIncarnation {
  readonly #store: IdentityStore;
  #known: Incarnation | null;
  /** The managers in the record. */
  #managers: readonly ManagerRecord[];
  #givenAddress: string | undefined;
  #isRootExposed: boolean;
  #unexposedRoot: string | undefined;
  /** Whether this process has written the managers' revision to the record. */
  #isDated = false;

  readonly #onManagers: () => void;

  /** Reads the record on disk. Calls `onManagers` after each write of the managers to it. */
  constructor(store: IdentityStore, onManagers: () => void = () => {}) {
    this.#store = store;
    this.#onManagers = onManagers;
    const { incarnation, managers, givenAddress, isRootExposed = false, unexposedRoot } = store
      .readRecord();
    this.#unexposedRoot = unexposedRoot;
    this.#givenAddress = givenAddress;
    this.#isRootExposed = isRootExposed;
    this.#known = incarnation ?? null;
    this.#managers = managers;
  }

  /** Null before the first projection. */
  get known(): Incarnation | null {
    return this.#known;
  }

  /** The managers in the record. */
  get managers(): readonly ManagerRecord[] {
    return this.#managers;
  }

  /** The name or address that a person has given, as the record says. */
  get givenAddress(): string | undefined {
    return this.#givenAddress;
  }

  /** Whether a former manager may have the key of a trusted root, as the record says. */
  get isRootExposed(): boolean {
    return this.#isRootExposed;
  }

  /** The root for which that does not hold. */
  get unexposedRoot(): string | undefined {
    return this.#unexposedRoot;
  }

  /**
   * Whether a projection may be taken.
   *
   * @throws {NodeError} `superseded` when it is of an earlier incarnation, or of a different one with the
   * same generation
   */
  check({ generation, incarnation }: Pick<Projection, "generation" | "incarnation">): void {
    const known = this.#known;
    if (known === null || generation > known.generation) return;
    if (generation === known.generation && incarnation === known.id) return;
    const which = generation === known.generation ? "a different" : "an earlier";
    throw new NodeError(
      "superseded",
      `Ignoring a manager that belongs to ${which} incarnation of the cluster ` +
        `(${incarnation}, generation ${generation}); this node is in ${known.id}, generation ` +
        `${known.generation}. Stop the agent there, run \`agent leave --force\`, and join again`,
    );
  }

  /**
   * Replaces the managers in the record by those that a person has named. The person also decides between
   * incarnations: a backup that is restored twice gives two with one generation, and an older backup a lower one.
   *
   * @param theirs null when it is not known
   * @throws {HostError} when theirs has a lower generation, unless `force` is set; then nothing changes
   */
  follow(
    managers: readonly ManagerRecord[],
    theirs: Incarnation | null,
    { force, givenAddress }: { readonly force: boolean; readonly givenAddress?: string },
  ): void {
    const ours = this.#known?.generation ?? 0;
    if (theirs !== null && theirs.generation < ours && !force) {
      throw new HostError(
        "invalid-value",
        `That manager is in generation ${theirs.generation} of the cluster, but this host ` +
          `is in ${ours}. It may have been replaced during a recovery. If you have restored an ` +
          "older backup there, add --force",
      );
    }
    // A later generation is taken with its first projection.
    const incarnation = theirs !== null && theirs.generation <= ours ? theirs : this.#known;
    const { managersAt: _, givenAddress: _earlier, ...record } = this.#store.readRecord();
    this.#store.writeRecord({
      ...record,
      managers,
      ...(givenAddress !== undefined && { givenAddress }),
      ...(incarnation !== null && { incarnation }),
    });
    this.#givenAddress = givenAddress;
    this.#known = incarnation;
    this.#managers = managers;
    this.#isDated = false;
    this.#onManagers();
  }

  /**
   * Writes the incarnation and the managers of a projection to the record, before the projection is applied.
   * If no other manager confirms the leader, the record stays as it is, unless the incarnation is new: a
   * single manager must not remove the others.
   *
   * @returns the managers to ask from now on
   */
  take(
    {
      projection: { generation, incarnation },
      managers,
      revision,
      isRootExposed = false,
      unexposedRoot,
    }: NamedManagers,
    leader: "confirmed" | "unconfirmed",
  ): readonly ManagerRecord[] {
    const isNew = this.#known?.generation !== generation || this.#known.id !== incarnation;
    if (!isNew && leader === "unconfirmed") {
      const named = new Set(managers.map(dialAddressOf));
      return [...managers, ...this.#managers.filter((one) => !named.has(dialAddressOf(one)))];
    }
    const isAsExposed = isRootExposed === this.#isRootExposed &&
      unexposedRoot === this.#unexposedRoot;
    const isSame = JSON.stringify(managers) === JSON.stringify(this.#managers) && isAsExposed;
    if (!isNew && isSame && this.#isDated) return managers;
    const known = { generation, id: incarnation };
    const { isRootExposed: _, unexposedRoot: _root, givenAddress: given, ...record } = this.#store
      .readRecord();
    const givenAddress = managers.some(({ address }) => address === given) ? undefined : given;
    try {
      this.#store.writeRecord({
        ...record,
        managers,
        managersAt: revision,
        ...(givenAddress !== undefined && { givenAddress }),
        incarnation: known,
        ...(isRootExposed && { isRootExposed }),
        ...(unexposedRoot !== undefined && { unexposedRoot }),
      });
    } catch (error) {
      // The revision and the addresses can wait. So a host with a full disk gets its networks.
      const canWait = !isNew && isAsExposed &&
        withoutAddresses(managers) === withoutAddresses(this.#managers);
      if (!canWait || shortageOf(error) === null) throw error;
      return managers;
    }
    this.#isRootExposed = isRootExposed;
    this.#unexposedRoot = unexposedRoot;
    this.#givenAddress = givenAddress;
    this.#known = known;
    this.#managers = managers;
    this.#isDated = true;
    this.#onManagers();
    return managers;
  }
}

function withoutAddresses(managers: readonly ManagerRecord[]): string {
  return JSON.stringify(managers.map(({ id, keys }) => ({ id, keys })));
}
