import type { Clock } from "../../base/mod.ts";
import type { ChachaStance, KnownFault, Projection } from "../../model/mod.ts";

/** How often to try a kernel again that lacks the cipher: an administrator may have installed it. */
const TRY_AGAIN_MS = 60_000;

/** Ports of {@linkcode HostCiphers}. */
export interface HostCiphersOptions {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly projection: () => Projection | null;
  /** Whether the kernel carries ESP with ChaCha20-Poly1305. */
  readonly probe: () => Promise<boolean>;
  /** The stance has changed. */
  readonly onChange: () => void;
  /** By default that of the kernel. */
  readonly cpuInfoPath?: string;
}

/** Finds out which cipher suits this host. It loads no module before the setting `cipher` asks for that. */
export class HostCiphers {
  readonly #options: HostCiphersOptions;
  #lacksAes: boolean | null = null;
  #stance: ChachaStance | undefined;
  #tryAtMs = 0;

  constructor(options: HostCiphersOptions) {
    this.#options = options;
  }

  /** For a report. Undefined while the setting is off, and until the first try has ended. */
  stance(): ChachaStance | undefined {
    const { clock, projection } = this.#options;
    if (projection()?.cipher !== "auto") return undefined;
    if (clock.monotonicMs() >= this.#tryAtMs) void this.#try();
    return this.#stance;
  }

  /** A host that encrypts nothing has none. */
  faults(): readonly KnownFault[] {
    const projection = this.#options.projection();
    if (projection === null || !hasEncryptedPeers(projection)) return [];
    if (projection.cipher === "auto") {
      return this.#stance === "none" ? [{ code: "no-chacha", subject: null, arguments: {} }] : [];
    }
    return this.#cpuLacksAes() ? [{ code: "no-aes", subject: null, arguments: {} }] : [];
  }

  async #try(): Promise<void> {
    const { clock, probe, onChange } = this.#options;
    this.#tryAtMs = Infinity;
    const isAble = await probe();
    if (!isAble) this.#tryAtMs = clock.monotonicMs() + TRY_AGAIN_MS;
    const before = this.#stance;
    this.#stance = !isAble ? "none" : this.#cpuLacksAes() ? "wanted" : "able";
    if (this.#stance !== before) onChange();
  }

  #cpuLacksAes(): boolean {
    return this.#lacksAes ??= lacksAes(this.#options.cpuInfoPath ?? "/proc/cpuinfo");
  }
}

/** x86 lists its instructions as `flags`, and ARM as `Features`. Without such a list, nothing speaks against the default. */
function lacksAes(cpuInfoPath: string): boolean {
  try {
    const listed = /^(?:flags|Features)\s*:(.+)$/m.exec(Deno.readTextFileSync(cpuInfoPath))?.[1];
    return listed !== undefined && !listed.split(/\s+/).includes("aes");
  } catch {
    return false;
  }
}

function hasEncryptedPeers({ networks, transit }: Projection): boolean {
  return [...networks, transit].some((one) => (one?.encryption?.holders.length ?? 0) > 1);
}
