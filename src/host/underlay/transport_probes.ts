import { TransportProbes } from "../../lib/probe/mod.ts";
import { systemClock, systemRandom, type Watcher } from "../../lib/sys/mod.ts";
import { CARRIER_PORT } from "../../protocol/mod.ts";

/** The probes for ESP and for the port between sites, on this machine's sockets. */
export function transportProbesOn(sockets: Watcher): TransportProbes {
  return new TransportProbes({
    sockets,
    udpPort: CARRIER_PORT,
    clock: systemClock,
    random: systemRandom,
  });
}
