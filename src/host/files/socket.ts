import { keepServing, type LastingServer } from "../../base/mod.ts";
import { systemClock } from "../../lib/sys/mod.ts";
import type { Directories } from "../../model/mod.ts";
import { pathsOf, removeIfThere } from "./paths.ts";

/** Serves an app on the agent's socket. The caller holds the lock of the directories. */
export function serveOnSocket(
  directories: Directories,
  app: { readonly fetch: (request: Request) => Response | Promise<Response> },
): LastingServer {
  const { socket: path } = pathsOf(directories);
  // Only root may enter the directory: ensure that before the socket is bound in it.
  Deno.mkdirSync(directories.runDir, { recursive: true, mode: 0o700 });
  Deno.chmodSync(directories.runDir, 0o700);
  return keepServing(systemClock, () => {
    // Every agent leaves its socket behind. The lock proves that no agent listens on it.
    removeIfThere(path);
    return Deno.serve({ path, onListen: () => {} }, (request) => app.fetch(request));
  });
}
