import { type Command, group, type Section } from "./command.ts";
import { autolock } from "./commands/cluster/autolock.ts";
import { backup } from "./commands/cluster/backup.ts";
import { ca } from "./commands/cluster/ca.ts";
import { dashboard } from "./commands/cluster/dashboard.ts";
import { events } from "./commands/cluster/events.ts";
import { login, logout } from "./commands/cluster/login.ts";
import { node } from "./commands/cluster/node.ts";
import { operator } from "./commands/cluster/operator.ts";
import { settings } from "./commands/cluster/settings.ts";
import { site } from "./commands/cluster/site.ts";
import { token } from "./commands/cluster/token.ts";
import { connections } from "./commands/connections/connections.ts";
import { device } from "./commands/device/device.ts";
import { advertise } from "./commands/host/advertise.ts";
import { cni } from "./commands/host/cni.ts";
import { completionsOf } from "./commands/host/completions.ts";
import { docker } from "./commands/host/docker.ts";
import { doctor } from "./commands/host/doctor.ts";
import { follow } from "./commands/host/follow.ts";
import { install, uninstall } from "./commands/host/install.ts";
import { host } from "./commands/host/interfaces.ts";
import { kubernetes } from "./commands/host/kubernetes.ts";
import { leave } from "./commands/host/leave.ts";
import { init, join } from "./commands/host/membership.ts";
import { metrics } from "./commands/host/metrics.ts";
import { run } from "./commands/host/run.ts";
import { plan, status } from "./commands/host/status.ts";
import { unlock } from "./commands/host/unlock.ts";
import { attachment } from "./commands/network/attachment.ts";
import { endpoint } from "./commands/network/endpoint.ts";
import { exec } from "./commands/network/exec.ts";
import { netns } from "./commands/network/netns.ts";
import { network } from "./commands/network/network.ts";
import { route } from "./commands/network/route.ts";
import { rule } from "./commands/network/rule.ts";
import { trace } from "./commands/network/trace.ts";
import { service } from "./commands/service/service.ts";
import { apply } from "./commands/spec/apply.ts";
import { exportNetworks } from "./commands/spec/export.ts";
import { record } from "./commands/record/record.ts";
import { upgrade } from "./commands/upgrade/upgrade.ts";

const sections: readonly Section[] = [
  {
    heading: "Getting started",
    commands: [install, init, join, network, exec, status, doctor, trace],
  },
  {
    heading: "Attach workloads",
    commands: [docker, cni, kubernetes, netns, attachment, host, device],
  },
  {
    heading: "Addresses, routes and network policy",
    commands: [endpoint, service, record, route, rule],
  },
  { heading: "Networks as files", commands: [apply, exportNetworks] },
  { heading: "Monitor the cluster", commands: [dashboard, events, connections, metrics, plan] },
  { heading: "Manage the cluster", commands: [node, site, token, settings, backup, upgrade] },
  { heading: "Access and keys", commands: [operator, login, logout, ca, autolock, unlock] },
  {
    heading: "This host",
    commands: [run, advertise, follow, leave, uninstall, completionsOf(() => commands)],
  },
];

/** The whole program: the group of all commands. */
export const commands: Command = group("agent", {
  brief: "Overlay networks between Linux hosts.",
  examples: [
    "agent init",
    "agent network create shop",
    "agent exec shop -- curl http://10.64.0.2/",
  ],
  commands: sections.flatMap((section) => section.commands),
  sections,
});
