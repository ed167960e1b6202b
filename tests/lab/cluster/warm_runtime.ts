/**
 * Unpacks the program into `AGENT_LAB_RUNTIME` and fills the runtime's caches there. Guests start from a copy of that
 * directory, because the same work takes five times as long in a guest.
 *
 * The caches are keyed by path, so the program has to run on a lab host.
 *
 * @module
 */
import { nameServerScript } from "../hosts.ts";
import { withHosts } from "./cluster.ts";

await withHosts(1, async (_lab, [host]) => {
  await host.sh(nameServerScript("192.0.2.53"));
  await host.must("init");
  await host.must("network", "ls");
  await host.must("status");
  await host.killAgent("TERM");
});
