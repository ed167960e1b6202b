import { DEFAULT_PREFIX, type Say } from "../../clients/cli/mod.ts";
import { CniFiles } from "../../clients/cni/mod.ts";
import { isThere } from "../../host/files/mod.ts";
import {
  InstalledService,
  isSameFile,
  mayRestart,
  POLICY_PATH,
  RunningAgent,
  systemd,
} from "../../host/service/mod.ts";
import type { Directories } from "../../model/mod.ts";
import { findInstallation, ownProgram } from "./install.ts";

/**
 * After a package has installed this program: makes the host use it.
 *
 * 1. The program of `agent install` becomes a link to it. That one is first in `PATH`, and users' units name it.
 * 2. The unit and the plugins' scripts are written again.
 * 3. An agent that runs is restarted, unless `policy-rc.d` forbids it.
 *
 * @param usual the directories of an agent that is not a service
 */
export async function usePackage(usual: Directories, say: Say): Promise<void> {
  const packaged = ownProgram();
  const local = findInstallation(DEFAULT_PREFIX);
  if (local === null) {
    say(`${DEFAULT_PREFIX}/bin/agent is a different program that shadows ${packaged}`);
  } else if (isThere(local.program) && !isSameFile(local.program, packaged)) {
    local.giveWayTo(packaged);
    say(`${local.program} is now a link to ${packaged}`);
  }
  const service = InstalledService.find(systemd);
  // The unit keeps a path that leads here, so that `agent install` of the former version is a way back.
  const program = service && isSameFile(service.program, packaged) ? service.program : packaged;
  const directories = service?.directories ?? usual;
  new CniFiles(directories).refresh([program]);
  const isWanted = await service?.isWanted();
  await service?.refresh(program);
  if ((isWanted || RunningAgent.find(directories) !== null) && !await mayRestart()) {
    return say(
      `${POLICY_PATH} forbids a restart. Restart the agent manually to run the new version`,
    );
  }
  if (service === null || !isWanted) return await restartProcess(directories, say);
  say("Restarting agent.service");
  const waiting = await service.restart();
  if (waiting !== null) say(`The agent is not ready yet: ${waiting}`);
}

async function restartProcess(directories: Directories, say: Say): Promise<void> {
  const agent = RunningAgent.find(directories);
  if (agent === null) return;
  if (!agent.isInBackground()) {
    return say(
      `The agent (process ${agent.pid}) is still running the previous version. Restart it`,
    );
  }
  say("Restarting the agent");
  await agent.restart();
}

/** Before a package removes this program: stops the agent. Its files, its unit and its objects in the kernel stay. */
export async function releasePackage(usual: Directories, say: Say): Promise<void> {
  const service = InstalledService.find(systemd);
  const stopped =
    "The agent is stopped, but this host is still a member. To start it again, reinstall the package";
  if (service !== null) {
    if (!isSameFile(service.program, ownProgram())) return;
    await service.suspend();
    return say(stopped);
  }
  // Nothing would start an agent in the background again, so it keeps running. It needs no file of the package.
  const agent = RunningAgent.find(usual);
  if (agent !== null) say(`The agent (process ${agent.pid}) is not a service, so it keeps running`);
}
