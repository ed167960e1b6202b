/** What happens to the worker as a whole: restarts, outages of the leader, and removals. */
import { existsSync } from "node:fs";
import { STATE_DIR } from "../../../lab/cluster/cluster.ts";
import { pause, waitFor } from "../../../lab/cluster/wait.ts";
import { namesOf, runLine } from "../docker.ts";
import { checkLog } from "../judge.ts";
import {
  cutPower,
  join,
  killAgent,
  restartDocker,
  restoreLabel,
  startAgent,
  startDocker,
} from "../machines.ts";
import { CACHE, type Outage } from "../model.ts";
import { type ComposeWalk, type Step, TIMEOUT_MS } from "../walk.ts";

/** How long the leader takes to remove an ephemeral host: the token's timeout, and its probes. */
const REMOVAL_MS = 90_000;
/** How late the agent starts at a boot. dockerd gives a call to its driver up after 15 seconds. */
const AGENT_DELAYS_MS = [3_000, 3_000, 18_000];
/** Minimum number of steps of each outage. Those of a cut fill the time until the removal. */
const OUTAGE_STEPS: Record<Outage, number> = { stopped: 3, closed: 3, cut: 16 };

async function beginOutage(walk: ComposeWalk, kind: Outage): Promise<void> {
  const { manager, host, model } = walk;
  if (kind === "stopped") await killAgent(walk, "TERM", manager);
  else {
    const rules = `ip saddr ${host.address} tcp dport 7443 reject with tcp reset;` +
      (kind === "cut" ? ` ip saddr ${host.address} drop;` : "");
    const chain = `chain in { type filter hook input priority -400; ${rules} }`;
    await walk.sh(`nft 'table inet outage { ${chain}; }'`, manager);
  }
  model.outage = { kind, sinceStep: walk.counts.steps };
  await walk.until(
    "the host to lose its leader",
    async () => !(await host.socket.get("/v1/self")).connected,
  );
}

/** Lets the worker reach its leader again, and rejoins it if it was removed meanwhile. */
export async function endOutage(walk: ComposeWalk): Promise<void> {
  const { manager, host, model } = walk;
  const { kind } = model.outage;
  if (kind === "cut") {
    walk.note(`# the leader removes ${host.name}`);
    const isGone = async () => (await manager.list("nodes")).length === 1;
    await waitFor("the removal", () => pause(500).then(isGone), REMOVAL_MS + TIMEOUT_MS);
  }
  const pid = host.agentPid();
  if (kind === "stopped") await startAgent(walk, manager);
  else await walk.sh("nft delete table inet outage", manager);
  model.outage = undefined;
  const isRemoved = () => existsSync(host.lab.path(`${STATE_DIR}/removed`));
  await walk.until(
    "the host to reach its leader",
    async () => isRemoved() || (await host.socket.get("/v1/self")).connected,
  );
  if (!isRemoved()) return;
  await walk.until("the removed agent to exit", () => !host.processRuns(pid));
  await rejoin(walk);
}

async function rejoin(walk: ComposeWalk): Promise<void> {
  const { model } = walk;
  checkLog(walk.host);
  const boots = walk.variant("a boot before the rejoin", 0.2);
  if (boots) await cutPower(walk);
  await Promise.all([boots && startDocker(walk), join(walk)]);
  for (const container of model.containers) container.hasEndpoints = container.state === "running";
  // The new node has no label. Its containers must be reported until it has, and then return by themselves.
  const refused = model.running.filter(({ networks }) =>
    networks.keys().some((name) => model.networks.get(name).needsLabel)
  );
  await walk.judge.diagnose(refused.map(({ name }) => name));
  await restoreLabel(walk);
}

export const hostSteps: Record<string, Step> = {
  "the agent restarts": {
    weight: 4,
    offline: true,
    async run(walk) {
      await killAgent(walk, walk.pick(["KILL", "TERM"]));
      await startAgent(walk);
      if (walk.model.hasLeader) await walk.host.ready();
    },
  },

  "dockerd restarts": {
    weight: 3,
    offline: true,
    run: restartDocker,
  },

  "the host reboots": {
    weight: 2,
    offline: true,
    async run(walk) {
      const delayMs = walk.pick(AGENT_DELAYS_MS);
      const isAgentLate = walk.variant("a late agent", 0.4);
      await cutPower(walk);
      const agent = pause(isAgentLate ? delayMs : 0).then(() => startAgent(walk));
      await Promise.all([agent, startDocker(walk)]);
      if (walk.model.hasLeader) await walk.host.ready();
    },
  },

  "the firewall is flushed": {
    weight: 1,
    async run(walk) {
      const { model, judge } = walk;
      await walk.sh("nft flush ruleset");
      model.isFlushed = true;
      await judge.check(model.running.map(({ name }) => name));
      if (model.isFlushed) await restartDocker(walk);
    },
  },

  "the manager stops": { weight: 4, run: (walk) => beginOutage(walk, "stopped") },
  "the control port is closed": { weight: 2, run: (walk) => beginOutage(walk, "closed") },
  "the host is cut off until it is removed": { weight: 2, run: (walk) => beginOutage(walk, "cut") },

  "the leader is back": {
    weight: 50,
    offline: true,
    async run(walk) {
      const { outage } = walk.model;
      walk.require(outage && walk.counts.steps - outage.sinceStep > OUTAGE_STEPS[outage.kind]);
      await endOutage(walk);
    },
  },

  "an operator removes the host, and it joins again": {
    weight: 2,
    async run(walk) {
      const { host, model } = walk;
      const pid = host.agentPid();
      await walk.manage(`node rm ${host.name}`);
      await walk.until("the removed agent to exit", () => !host.processRuns(pid));
      checkLog(host);
      // Such a host must leave first, which takes the networks out of Docker. So its user replaces the containers.
      await walk.sh("agent leave --force");
      await join(walk);
      await restoreLabel(walk);
      await walk.sh("agent docker enable");
      const all = model.containers.filter(({ name }) => name !== CACHE);
      const byHand = all.filter(({ service, state }) => !service && state === "running");
      await walk.sh(`docker rm -f ${namesOf(all.filter(({ state }) => state !== "absent"))}`);
      await walk.sh("docker compose up -d");
      for (const container of byHand) await walk.sh(runLine(walk, container));
      model.markRemoved(model.jobs.filter((job) => !byHand.includes(job)));
      model.markStarted([...model.services, ...byHand]);
    },
  },
};
