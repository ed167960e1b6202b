import type { Observation } from "../../health/mod.ts";
import { family, type Sample } from "./exposition.ts";

/** The leader's series for each network that has devices enabled. */
export function* ofDevices({ networks = [] }: Observation): Iterable<string> {
  const enabled = networks.flatMap(({ name, devices }) =>
    devices ? { network: name, ...devices } : []
  );
  if (enabled.length === 0) return;
  yield family(
    "network_devices",
    "Number of devices of a network, by whether they have expired.",
    ...enabled.flatMap(({ network, count, expiredCount }): Sample[] => [
      [count - expiredCount, { network, state: "valid" }],
      [expiredCount, { network, state: "expired" }],
    ]),
  );
  yield family(
    "network_stale_devices",
    "Number of devices that need a new file.",
    ...enabled.map(({ network, staleCount }): Sample => [staleCount, { network }]),
  );
}
