import {
  type Clock,
  type Id,
  isSameJson,
  type Logger,
  messageOf,
  RepeatingTask,
  requireFormat,
  shortageOf,
} from "../../../base/mod.ts";
import type { KnownFault, Projection } from "../../../model/mod.ts";
import { JsonFile, PINS_FILES } from "../../files/mod.ts";
import type { NodeFiles } from "../../ports.ts";
import {
  enforcePins,
  formatPort,
  NO_PINS,
  type Pins,
  pinsAfter,
  pinsForRejoin,
  pinsIncluding,
  revertedPorts,
} from "./pins.ts";

/** How long to wait after a failed write. */
const RETRY_MS = 5_000;

/** {@linkcode Pins} as the file has them. */
interface StoredPins {
  readonly v: 1;
  readonly networks: readonly Id[];
  readonly ports: readonly string[];
  readonly last: {
    readonly incarnation: Id;
    readonly names: readonly string[];
    readonly ports: readonly string[];
  } | null;
  readonly inheritedNames?: readonly string[];
}

/** What {@linkcode PinStore} needs. */
export interface PinStoreOptions {
  readonly files: NodeFiles;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Keeps a host's encryption pins in its state directory. No method throws. */
export class PinStore {
  readonly #files: NodeFiles;
  readonly #retry: RepeatingTask;
  #pins: Pins;
  #fault: string | null = null;

  constructor({ files, clock, logger }: PinStoreOptions) {
    this.#files = files;
    this.#retry = new RepeatingTask(clock, () => this.#write());
    const [first, copy] = PINS_FILES.map((name) => readPins(files, name, logger));
    // The first file is never older than the copy. Without either, the stored projection supplies the pins: refusing to
    // start would strand the host.
    this.#pins = first ?? copy ?? NO_PINS;
    if (!isSameJson(first && encodePins(first), copy && encodePins(copy))) this.#write();
  }

  /** Why the disk lacks the current pins; null if it has them. */
  get fault(): string | null {
    return this.#fault;
  }

  /** Pins what a projection encrypts. Call it before the projection is stored or applied. */
  take(projection: Projection): void {
    this.#set(pinsAfter(this.#pins, projection));
  }

  /** Pins what an earlier process has encrypted, according to a projection that it stored. */
  include(stored: Projection): void {
    this.#set(pinsIncluding(this.#pins, stored));
  }

  /** As {@linkcode enforcePins}. */
  enforce<Whole extends Projection>(projection: Whole): Whole {
    return enforcePins(this.#pins, projection);
  }

  /** A fault for each pinned network and port that the leader's projection leaves without keys. */
  faults(projection: Projection | null): readonly KnownFault[] {
    if (projection === null) return [];
    const networks = projection.networks.filter(({ id, encryption }) =>
      encryption === null && this.#pins.networks.has(id)
    );
    const ports = revertedPorts(this.#pins, projection.ingress).filter((port) =>
      port.switchover === undefined && !networks.some(({ id }) => id === port.networkId)
    );
    return [
      ...networks.map(({ id, name }): KnownFault => (
        { code: "encryption-reverted", subject: name, arguments: { networkId: id } }
      )),
      ...ports.map((port): KnownFault => ({
        code: "port-encryption-reverted",
        subject: formatPort(port),
        arguments: { network: port.networkId ?? "NETWORK" },
      })),
    ];
  }

  close(): void {
    this.#retry.close();
  }

  #set(pins: Pins): void {
    const isSame = pins.networks === this.#pins.networks &&
      isSameJson(encodePortsAndNames(pins), encodePortsAndNames(this.#pins));
    this.#pins = pins;
    if (!isSame) this.#write();
  }

  #write(): void {
    try {
      writePins(this.#files, this.#pins);
      this.#fault = null;
    } catch (error) {
      const reason = shortageOf(error) ?? messageOf(error);
      this.#fault = `the encryption pins in the state directory cannot be written: ${reason}`;
      this.#retry.later(RETRY_MS);
    }
  }
}

/** Prepares the pins for a rejoin after a restore. The agent must not run. @throws when the disk refuses the write */
export function keepPinsForRejoin(files: NodeFiles, logger: Logger): void {
  const [first, copy] = PINS_FILES.map((name) => readPins(files, name, logger));
  const pins = first ?? copy ?? null;
  if (pins !== null) writePins(files, pinsForRejoin(pins));
}

function writePins(files: NodeFiles, pins: Pins): void {
  const content = encodePins(pins);
  for (const name of PINS_FILES) new JsonFile(files, name).write(content);
}

/** Null if the file is missing or damaged. */
function readPins(files: NodeFiles, name: string, logger: Logger): Pins | null {
  try {
    const stored = new JsonFile<StoredPins>(files, name).read();
    if (stored === undefined) return null;
    requireFormat(name, stored.v, 1);
    return decodePins(stored);
  } catch (error) {
    logger.warn(`Cannot read ${name}. Rebuilding it`, { reason: messageOf(error) });
    return null;
  }
}

function encodePins(pins: Pins): StoredPins {
  return { v: 1, networks: [...pins.networks], ...encodePortsAndNames(pins) };
}

function encodePortsAndNames(
  { ports, last, inheritedNames }: Pins,
): Omit<StoredPins, "v" | "networks"> {
  return {
    ports: [...ports],
    last: last && { ...last, names: [...last.names], ports: [...last.ports] },
    ...(inheritedNames && { inheritedNames: [...inheritedNames] }),
  };
}

function decodePins({ networks, ports, last, inheritedNames }: StoredPins): Pins {
  return {
    networks: decodeSet(networks),
    ports: decodeSet(ports),
    last: last === null
      ? null
      : { ...last, names: decodeSet(last.names), ports: decodeSet(last.ports) },
    ...(inheritedNames && { inheritedNames: decodeSet(inheritedNames) }),
  };
}

function decodeSet(items: readonly string[]): ReadonlySet<string> {
  if (!Array.isArray(items)) throw new TypeError("A list is missing");
  return new Set(items);
}
