import type { DevicePart, DevicePartOptions, LedgerFile } from "../devices/mod.ts";
import type { KnownFault, Projection } from "../../model/mod.ts";
import { isTunnelName, type KernelPart, type Round, tunnelName } from "../round/mod.ts";

/** Stands in for the {@linkcode DevicePart} until this host has a tunnel. Most hosts never load that code. */
export class LazyDevicePart implements KernelPart {
  readonly #options: Omit<DevicePartOptions, "file">;
  #file: LedgerFile = { read: () => undefined, write: () => {} };
  #part: DevicePart | null = null;
  #leaderOffsetMs: number | null = null;

  constructor(options: Omit<DevicePartOptions, "file">) {
    this.#options = options;
  }

  get hasWork(): boolean {
    return this.#part?.hasWork ?? false;
  }

  /** Keeps blocks and the time in this file. Call it before the first round. */
  useFile(file: LedgerFile): void {
    this.#file = file;
  }

  /** The leader has just sent its time. */
  noteLeaderTime(timeMs: number): void {
    this.#leaderOffsetMs = timeMs - this.#options.clock.monotonicMs();
    this.#part?.ledger.followLeader(this.#leaderOffsetMs);
  }

  /** Whether the kernel has a tunnel that this projection lacks, perhaps one of an earlier process. */
  hasStrayTunnel({ networks, tunnels = [] }: Projection): boolean {
    const wanted = networks.filter(({ id }) => tunnels.some(({ networkId }) => networkId === id))
      .map(({ name }) => tunnelName(name));
    return this.#tunnelNames().some((name) => !wanted.includes(name));
  }

  /** Deletes the namespaces of all tunnels. Call it after the last round, or they come back. */
  deleteTunnels(): void {
    for (const name of this.#tunnelNames()) this.#options.host.deleteNamed(name);
  }

  async load(): Promise<DevicePart> {
    const { DevicePart } = await import("../devices/mod.ts");
    if (this.#part === null) {
      this.#part = new DevicePart({ ...this.#options, file: this.#file });
      if (this.#leaderOffsetMs !== null) this.#part.ledger.followLeader(this.#leaderOffsetMs);
    }
    return this.#part;
  }

  readAgain(): void {
    this.#part?.readAgain();
  }

  poll(): readonly string[] {
    return this.#part?.poll() ?? [];
  }

  async look(round: Round): Promise<void> {
    if (this.#part === null && round.desired.deviceTunnels !== undefined) await this.load();
    await this.#part?.look(round);
  }

  async plan(round: Round): Promise<readonly string[]> {
    return await this.#part?.plan(round) ?? [];
  }

  async apply(round: Round): Promise<void> {
    await this.#part?.apply(round);
  }

  faults(): readonly KnownFault[] {
    return this.#part?.faults() ?? [];
  }

  close(): void {
    this.#part?.close();
  }

  #tunnelNames(): readonly string[] {
    return this.#options.host.listNamed().filter(isTunnelName);
  }
}
