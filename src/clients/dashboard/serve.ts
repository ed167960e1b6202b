import { systemClock as clock, systemRandom as random } from "../../lib/sys/mod.ts";
import { createDashboardApp } from "./app.ts";
import { PAGE_ASSETS } from "./assets.ts";
import { type DashboardSource, Lookout } from "./lookout.ts";
import { summarize } from "./summarize.ts";

const ADDRESS = "127.0.0.1";

/** A dashboard that listens. */
export interface RunningDashboard {
  /** Opens the page, once. It is a secret until then. */
  readonly link: string;
  /** Resolves when no page has been open for 30 minutes. The port is then closed. */
  readonly ended: Promise<void>;
}

/**
 * Serves the page on 127.0.0.1.
 *
 * @param port 0 for any free port
 * @throws {Deno.errors.AddrInUse} when the port is taken
 */
export async function serveDashboard(
  source: DashboardSource,
  port: number,
): Promise<RunningDashboard> {
  if (PAGE_ASSETS.script.startsWith("@")) {
    throw new Error("The dashboard is available only in the built binary. Run scripts/build");
  }
  const lookout = new Lookout(source, clock);
  const summary = async (search: string) => summarize(await lookout.sight(), search);
  const app = await createDashboardApp({ assets: PAGE_ASSETS, summary, clock, random });
  const server = Deno.serve({ hostname: ADDRESS, port, onListen: () => {} }, app.fetch);
  return {
    link: `http://${ADDRESS}:${server.addr.port}/#${app.code}`,
    // Waiting for open connections would let a stranger keep the process alive.
    ended: app.idle.then(() => void server.shutdown()),
  };
}
