import type { Clock, Id, Logger } from "../../base/mod.ts";
import type { ConnectionsAccess } from "../../kernel/mod.ts";
import { freeBytes } from "../../lib/sys/mod.ts";
import type { ConnectionsOrder, Directories, KnownFault } from "../../model/mod.ts";
import type { ConnectionLogs } from "../connections/mod.ts";
import { isThere, pathsOf } from "../files/mod.ts";

/** What a {@linkcode LazyConnectionLogs} works with. */
export interface LazyConnectionLogsOptions extends Directories {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly kernel: ConnectionsAccess;
  readonly hostname: () => string;
  readonly nodeId: () => Id;
  /** Whether the next program of this host would leave the tables in the kernel. */
  readonly isDowngraded: () => boolean;
}

/** Stands in for {@linkcode ConnectionLogs} until this host has a log. Most hosts never load that code. */
export class LazyConnectionLogs {
  readonly #options: LazyConnectionLogsOptions;
  readonly #startedAtMs: number;
  #logs: ConnectionLogs | null = null;

  /** Make it before the kernel's first round. */
  constructor(options: LazyConnectionLogsOptions) {
    this.#options = options;
    this.#startedAtMs = options.clock.nowMs();
    const isResuming = isThere(pathsOf(options).connectionSpools);
    options.kernel.useSink(() => this.#load(), { isResuming });
  }

  /** Answers the leader's question. */
  async search(order: ConnectionsOrder): ReturnType<ConnectionLogs["search"]> {
    if (this.#logs === null && !isThere(pathsOf(this.#options).connections)) {
      return { rows: [], truncated: false, gaps: [] };
    }
    return await (await this.#load()).search(order);
  }

  faults(): readonly KnownFault[] {
    return this.#logs?.faults() ?? [];
  }

  /** Call it while the kernel's part is still open. */
  async close(): Promise<void> {
    if (this.#logs === null) return;
    if (this.#options.isDowngraded()) await this.#options.kernel.part?.deleteTables();
    await this.#logs.close();
  }

  async #load(): Promise<ConnectionLogs> {
    const { ConnectionLogs } = await import("../connections/mod.ts");
    const { stateDir, kernel, nodeId } = this.#options;
    const { connections: root, connectionSpools: spoolDirectory } = pathsOf(this.#options);
    return this.#logs ??= new ConnectionLogs({
      ...this.#options,
      root,
      spoolDirectory,
      nodeId: nodeId(),
      startedAtMs: this.#startedAtMs,
      freeBytes: () => freeBytes(isThere(root) ? root : stateDir),
      source: () => kernel.part,
    });
  }
}
