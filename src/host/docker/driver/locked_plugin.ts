/**
 * The plugin of a locked manager, which refuses every container at once. Without a plugin, dockerd would wait 15 seconds for each
 * cluster network and for each container on one, before it starts any other container or answers any client.
 */
import {
  type Clock,
  keepServing,
  type LastingServer,
  type Logger,
  messageOf,
} from "../../../base/mod.ts";
import type { NodeFiles } from "../../mod.ts";
import { isDockerEnabled } from "../docker_setting.ts";
import { IDLE_METHODS, type Methods, servePlugin } from "./protocol.ts";
import { REFUSALS } from "./refusals.ts";

const refuse = (): never => {
  throw new Error(`${REFUSALS.locked}. Run \`agent unlock\``);
};

/** Whatever dockerd removes meanwhile, the agent notices after the unlock, as it does after a stop. */
const LOCKED_METHODS: Methods = {
  ...IDLE_METHODS,
  "IpamDriver.RequestPool": refuse,
  "IpamDriver.RequestAddress": refuse,
  "NetworkDriver.CreateNetwork": refuse,
  "NetworkDriver.CreateEndpoint": refuse,
  "NetworkDriver.Join": refuse,
};

/** Answers dockerd until the server is shut down. Null if Docker is not enabled, or the plugin cannot listen. */
export function serveLockedPlugin(
  files: Pick<NodeFiles, "read">,
  clock: Clock,
  logger: Logger,
): LastingServer | null {
  try {
    return isDockerEnabled(files) ? keepServing(clock, () => servePlugin(LOCKED_METHODS)) : null;
  } catch (error) {
    // `agent unlock` must still work.
    logger.warn("Cannot answer Docker while this manager is locked", { reason: messageOf(error) });
    return null;
  }
}
