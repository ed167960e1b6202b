/** The real `Upgrades` of a light member. It verifies and downloads, but keeps no byte, and its trial is a wait. */
import { Upgrades } from "../../../src/host/upgrade/mod.ts";
import { ReleaseKeys } from "../../../src/lib/releases/mod.ts";

/** The trial of this version fails. */
export const BAD_VERSION = "9.0.1";
/** Where all members have their release keys, if the benchmark has any. */
export const KEYS_DIRECTORY = "/run/keys";

export class LightUpgrades {
  readonly maxLevel = Infinity;
  /** What this member has downloaded, by hash. */
  readonly received = new Map();
  readonly tried = [];
  #running;
  readonly #ports;

  constructor(ports, version) {
    this.#ports = ports;
    this.#restart(version, null);
  }

  report(level) {
    return this.#running.report(level);
  }

  obey(order) {
    this.#running.obey(order);
  }

  #restart(version, trial) {
    const [ports, sizes] = [this.#ports, new Map()];
    this.version = version;
    this.#running = new Upgrades({
      ...ports,
      version,
      keys: new ReleaseKeys(KEYS_DIRECTORY),
      fallback: { lastFallback: () => null, previous: () => ({ obstacle: "It keeps none" }) },
      installedVersion: () => null,
      isManager: () => false,
      store: {
        prune() {},
        sizeOf: (hash) => sizes.get(hash) ?? null,
        receivedOf: (hash) => this.received.get(hash) ?? 0,
        write: ({ sha256, sizeBytes }, offset, { length }) => {
          this.received.set(sha256, offset + length);
          if (offset + length === sizeBytes) sizes.set(sha256, sizeBytes);
        },
      },
      machine: {
        trial,
        obstacle: () => null,
        prepare: () => null,
        withdraw() {},
        begin: (terms, log) => {
          const isBad = terms.version === BAD_VERSION;
          log.setOpen({ ...terms, end: { kind: "failed", reason: "It has crashed" } });
          this.tried.push(terms.version);
          this.#restart(terms.version, terms);
          ports.onChange();
          setTimeout(() => {
            this.#restart(isBad ? version : terms.version, null);
            ports.onChange();
          }, terms.trialMs);
        },
      },
    });
  }
}
