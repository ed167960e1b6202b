import { type Command, group } from "./command.ts";
import { advertise } from "./commands/advertise.ts";
import { autolock } from "./commands/autolock.ts";
import { backup } from "./commands/backup.ts";
import { ca } from "./commands/ca.ts";
import { cni } from "./commands/cni.ts";
import { completionsOf } from "./commands/completions.ts";
import { dashboard } from "./commands/dashboard.ts";
import { docker } from "./commands/docker.ts";
import { doctor } from "./commands/doctor.ts";
import { endpoint } from "./commands/endpoint.ts";
import { events } from "./commands/events.ts";
import { exec } from "./commands/exec.ts";
import { follow } from "./commands/follow.ts";
import { install, uninstall } from "./commands/install.ts";
import { leave } from "./commands/leave.ts";
import { login, logout } from "./commands/login.ts";
import { init, join } from "./commands/membership.ts";
import { metrics } from "./commands/metrics.ts";
import { netns } from "./commands/netns.ts";
import { network } from "./commands/network.ts";
import { node } from "./commands/node.ts";
import { operator } from "./commands/operator.ts";
import { run } from "./commands/run.ts";
import { plan, status } from "./commands/status.ts";
import { token } from "./commands/token.ts";
import { unlock } from "./commands/unlock.ts";

/** The whole program: the group of all commands. */
export const commands: Command = group("agent", {
  brief: "Overlay networks between Linux hosts.",
  examples: [
    "agent init",
    "agent network create shop",
    "agent exec shop -- curl http://10.64.0.2/",
  ],
  commands: [
    ...[init, join, run, leave, status, doctor, dashboard, metrics, backup],
    ...[network, endpoint, exec, netns, docker, cni, node, token, ca, plan, advertise, follow],
    ...[events, operator, login, logout, autolock, unlock],
    ...[install, uninstall],
    completionsOf(() => commands),
  ],
});
