import type { KnownFault } from "../../model/mod.ts";
import { KeptTables, type Namespace } from "../access/mod.ts";
import type { ConnectionsPart, ConnectionsPartOptions, LogSink } from "../connections/mod.ts";
import { CONNECTIONS_TABLE, type KernelPart, type Round } from "../round/mod.ts";

/** What the rest of the agent has of the connection logs' part of the kernel. */
export type ConnectionsAccess = Pick<LazyConnectionsPart, "useSink" | "part">;

/** Stands in for the {@linkcode ConnectionsPart} until this host has a network with a log. Most hosts never load that code. */
export class LazyConnectionsPart implements KernelPart {
  /** Null until it is loaded. */
  part: ConnectionsPart | null = null;
  /** The part's second step. This object is its first. */
  readonly inNetworks: KernelPart = {
    apply: async (round) => await this.part?.installInNetworks(round),
  };
  /** Its third step. */
  readonly shared: KernelPart = { apply: async (round) => await this.part?.installShared(round) };
  readonly #options: Omit<ConnectionsPartOptions, "sink" | "isAtStart"> & { namespace: Namespace };
  #loadSink: (() => Promise<LogSink>) | null = null;
  #isResuming = false;
  #isAtStart = true;

  constructor(
    options: Omit<ConnectionsPartOptions, "sink" | "isAtStart"> & { namespace: Namespace },
  ) {
    this.#options = options;
  }

  get hasWork(): boolean {
    return this.part?.hasWork ?? false;
  }

  /** Call it before the first round. Without it, nothing is logged. @param options `isResuming`: an earlier agent was logging */
  useSink(load: () => Promise<LogSink>, { isResuming }: { readonly isResuming: boolean }): void {
    this.#loadSink = load;
    this.#isResuming = isResuming;
  }

  readAgain(): void {
    this.part?.readAgain();
  }

  poll(): readonly string[] {
    this.part?.poll();
    return [];
  }

  /** It loads here, because the rules and the border must not forget a refusal before it listens. */
  async look({ desired }: Round): Promise<void> {
    if (this.part !== null || this.#loadSink === null) return;
    if (this.#isResuming || desired.networks.some((one) => one.connectionLog !== undefined)) {
      const [{ ConnectionsPart }, sink] = await Promise.all([
        import("../connections/mod.ts"),
        this.#loadSink(),
      ]);
      this.part = new ConnectionsPart({ ...this.#options, sink, isAtStart: this.#isAtStart });
    }
    this.#isAtStart = false;
  }

  async plan(): Promise<readonly string[]> {
    return await this.part?.plan() ?? [];
  }

  async apply(round: Round): Promise<void> {
    await this.part?.review(round);
    if (this.part === null && round.desired.host.nodeId === "") this.#deleteHostTable();
  }

  faults(): readonly KnownFault[] {
    return this.part?.faults() ?? [];
  }

  close(): void {
    this.part?.close();
  }

  /** The other tables go with their namespaces. */
  #deleteHostTable(): void {
    const tables = new KeptTables([{ family: "inet", name: CONNECTIONS_TABLE }], this.#options);
    try {
      tables.setAtOnce([]);
    } catch {
      // A kernel without nf_tables has no table to delete.
    } finally {
      tables.close();
    }
  }
}
