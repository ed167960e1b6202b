import type { FarSide, OpenFarSide } from "../far/mod.ts";
import {
  farVxlanFilter,
  HostTable,
  type HostTableOptions,
  readRefusals,
  type RefusalCount,
} from "../filters/mod.ts";
import type { Desired, KernelPart, Round } from "../round/mod.ts";

/**
 * The filter of other hosts' packets in `agent_far`. Plain networks share the transit keys, which every member has.
 * So an SA proves which host has sent a packet, and not that this host is on the packet's network.
 */
export class FarMembersPart implements KernelPart {
  readonly #far: FarSide;
  readonly #options: Omit<HostTableOptions, "namespace">;
  #kept: { readonly side: OpenFarSide; readonly table: HostTable } | null = null;

  constructor(far: FarSide, options: Omit<HostTableOptions, "namespace">) {
    this.#far = far;
    this.#options = options;
  }

  get hasWork(): boolean {
    return this.#kept?.table.hasWork ?? false;
  }

  /** Then the far devices of plain networks must not be there. */
  get isRefused(): boolean {
    return this.#kept?.table.isRefused ?? false;
  }

  /** @throws {NetlinkError} */
  readRefusals({ far }: Desired): readonly RefusalCount[] {
    if (far === undefined || this.#kept === null) return [];
    return readRefusals(this.#kept.table.connection, {
      side: "far",
      address: far.host.vtepAddress,
    });
  }

  readAgain(): void {
    this.#kept?.table.readAgain();
  }

  async plan(round: Round): Promise<readonly string[]> {
    return await this.#table()?.plan(round) ?? [];
  }

  async apply(round: Round): Promise<void> {
    await this.#table()?.apply(round);
  }

  async sweep(round: Round): Promise<void> {
    await this.#table()?.sweep(round);
  }

  /** Its sockets would keep a namespace alive that has been removed. */
  endRound(): void {
    if (this.#kept?.side !== this.#far.open) this.close();
  }

  close(): void {
    this.#kept?.table.close();
    this.#kept = null;
  }

  #table(): HostTable | null {
    const side = this.#far.open;
    if (this.#kept?.side === side) return this.#kept.table;
    this.close();
    if (side === null) return null;
    const table = new HostTable(farVxlanFilter(), { ...this.#options, namespace: side.namespace });
    this.#kept = { side, table };
    return table;
  }
}
