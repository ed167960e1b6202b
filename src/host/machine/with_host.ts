import { Watcher } from "../../lib/sys/mod.ts";
import { MachineHost } from "./host.ts";
import { MachineWorkloads } from "./workloads.ts";

/** Looks at this machine while no agent runs on it. */
export async function withHost<T>(look: (host: MachineHost) => T | Promise<T>): Promise<T> {
  const watcher = new Watcher();
  try {
    return await look(new MachineHost(watcher, new MachineWorkloads(watcher)));
  } finally {
    await watcher.close();
  }
}
