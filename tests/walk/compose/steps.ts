/** What the owner of a Compose project does. Each step returns the services that may lack something afterwards. */
import assert from "node:assert/strict";
import { reboot, startDocker } from "../../containers/runtimes.ts";

const ALL = ["web", "db", "vpn", "side"];
const KEYS = ["default", "back"];
let edits = 0;

export const STEPS = {
  async "a network gets a label"(project, random) {
    project.file.networks[random.pick(KEYS)].labels = { edit: `${++edits}` };
    project.save();
    await project.compose("up -d");
    return ["side"];
  },

  async "a service gets a new alias"(project) {
    project.file.services.db.networks.back.aliases = [`store${++edits}`];
    project.save();
    await project.compose("up -d");
  },

  async "an edit is refused, and undone"(project, random) {
    const network = project.file.networks[random.pick(KEYS)];
    network.internal = true;
    project.save();
    await assert.rejects(project.compose("up -d"), /is not internal/);
    delete network.internal;
    project.save();
    await project.compose("up -d");
    return ALL;
  },

  async "the stopped project is pruned"(project, random) {
    await project.compose("stop");
    await project.host.sh("docker network prune -f");
    await project.compose(random.pick(["up -d", "start"]));
  },

  async "a container restarts"(project, random) {
    await project.host.sh(`docker restart app-${random.pick(["web", "vpn"])}-1`);
    return ["side"];
  },

  async "a container is connected again by hand"({ host }) {
    await host.sh(
      "docker network disconnect app_back app-db-1; docker network connect app_back app-db-1",
    );
  },

  async "the agent restarts"({ host }) {
    await host.killAgent("KILL");
    await host.restartAgent();
  },

  async "dockerd restarts"(project) {
    await project.restartDocker();
  },

  async "the firewall is flushed"({ host }) {
    await host.sh("nft flush ruleset");
    return ALL;
  },

  async "the host boots offline"(project) {
    const { lab, manager, host } = project;
    await manager.killAgent("TERM");
    await reboot(lab, host);
    await host.sh(`ip route replace default via ${manager.address}`);
    host.startAgent();
    await startDocker(host);
    await project.check([], { hasLeader: false });
    await manager.restartAgent();
    await host.ready();
  },
};
