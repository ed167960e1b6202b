import { ProgramStore, ReleaseKeys } from "../../lib/releases/mod.ts";
import { StateFiles } from "../files/mod.ts";
import { ThisMachine, type ThisMachineOptions } from "./machine.ts";
import { type BaselineOptions, findProbes } from "./probes/baseline.ts";
import { Upgrades, type UpgradesOptions } from "./upgrades.ts";

/** The upgrades of the real machine that has this state directory. */
export function upgradesIn(
  stateDir: string,
  options: Omit<
    UpgradesOptions & ThisMachineOptions & BaselineOptions,
    "files" | "keys" | "store" | "machine"
  >,
): Upgrades {
  const store = new ProgramStore(stateDir);
  return new Upgrades({
    ...options,
    store,
    files: new StateFiles(stateDir),
    keys: new ReleaseKeys(stateDir),
    findProbes: (terms, log) => findProbes(options, terms, log),
    machine: new ThisMachine({ ...options, store }),
  });
}
