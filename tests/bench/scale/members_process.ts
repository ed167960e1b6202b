/**
 * A process of light members: `members_process.ts SOCKET`. Each command is a POST to that unix socket.
 *
 * @module
 */
import { type Logger, messageOf } from "../../../src/base/mod.ts";
import { OVERLOAD_DEADLINE_MS } from "../../../src/host/leader/leader_requests.ts";
import { pause } from "../../lab/cluster/wait.ts";
import { dialFromOwnAddresses, IN_MEMORY, LightMember, readStreamsInTurn } from "./light_member.ts";
import { inTurn, standstillMs } from "./own_time.ts";
import { forEach } from "./places.ts";

/** How often the plugin for Docker asks its agent for the networks. */
const DOCKER_MS = 3_000;

/** How long a box of an image tries to reach a manager. */
const ENROL_MS = 600_000;

/** A workload that a member attaches to a network. */
export interface Job {
  readonly place: number;
  readonly network: string;
}

/** A member that has yet to join, and its workload. */
export interface Newcomer extends Job {
  readonly address: string;
  readonly token: string;
}

/** How the members of a process are. */
export interface Census {
  readonly pid: number;
  readonly joined: number;
  /** Members that have a stream. */
  readonly connected: number;
  /** Workloads, since the start. */
  readonly attached: number;
  /** For how long their clock has stood still in all. */
  readonly behindMs: number;
  /** Members that have a stream, and whose report was accepted since the time that was asked for. */
  readonly back: number;
  /** Members that have at least the number of endpoints that was asked for, on that network. */
  readonly informed: number;
  /** When a kernel has last changed, by `Date.now`. */
  readonly changedAtMs: number;
  /** When a check was last ordered. */
  readonly checkedAtMs: number;
}

const members = new Map<number, LightMember>();
/** The warnings and failures of all members, counted by their words. */
const troubles = new Map<string, number>();
let workloads = 0;
let attached = 0;

function note(message: string, fields?: { readonly reason?: unknown; readonly status?: unknown }) {
  const words = `${message}: ${fields?.reason ?? fields?.status ?? ""}`
    .replaceAll(/[\d.:]{7,}/g, "…").slice(0, 200);
  troubles.set(words, (troubles.get(words) ?? 0) + 1);
}

const logger: Logger = { error: note, warn: note, info() {}, debug() {}, with: () => logger };

function agentAt(place: number) {
  const agent = members.get(place)?.agent;
  if (!agent) throw new Error(`The member ${place} does not run here`);
  return agent;
}

const commands = {
  /** Lets members join. Their agents do not run yet. */
  async join(asked: { places: number[]; address: string; token: string; atOnce: number }) {
    await forEach(asked.places, asked.atOnce, async (place) => {
      const member = new LightMember(place);
      await member.join(asked.address, asked.token);
      members.set(place, member);
    });
  },

  /** Lets one member join, start and attach a workload. */
  async add(asked: { jobs: Newcomer[] }) {
    for (const { place, network, address, token } of asked.jobs) {
      const member = new LightMember(place);
      await member.join(address, token);
      members.set(place, member);
      await member.start(logger).ready;
      if (await commands.attach({ jobs: [{ place, network }], atOnce: 1 }) > 0) {
        throw new Error(`The member ${place} has no workload: ${[...troubles.keys()].at(-1)}`);
      }
    }
  },

  /** Lets members with one hostname join at the same moment. Each starts its agent when it is in. */
  async enrol(asked: { places: number[]; address: string; token: string }) {
    await Promise.all(asked.places.map(async (place) => {
      const member = new LightMember(place, "box");
      await member.join(asked.address, asked.token, ENROL_MS);
      members.set(place, member);
      await member.start(logger).ready;
    }));
  },

  /** The size of these members' projections, and the number of other hosts in them. */
  states({ places }: { places: number[] }) {
    return places.map((place) => {
      const text = JSON.stringify(agentAt(place).projection());
      return { bytes: text.length, peers: new Set(text.match(/"nodeId":"\w+"/g)).size - 1 };
    });
  },

  /** Starts the agents, and resolves when all are ready. */
  async start({ atOnce }: { atOnce: number }) {
    await forEach([...members.values()], atOnce, (member) => member.start(logger).ready);
  },

  /**
   * Attaches workloads as `POST /v1/attachments` does. Resolves with the number of failures. The members' clock may stand still,
   * so one also counts that takes longer by the true clock than a host waits for its leader.
   */
  async attach({ jobs, atOnce }: { jobs: Job[]; atOnce: number }) {
    let failed = 0;
    await forEach(jobs, atOnce, async ({ place, network }) => {
      const agent = agentAt(place);
      const beganMs = performance.now();
      await inTurn();
      await agent.workloads.attach({
        request: { netns: `/run/netns/w${workloads++}`, networks: [{ network }] },
        requestId: agent.newId(),
        origin: "drawn",
        bodyHash: "",
        signal: new AbortController().signal,
      }).then(() => {
        attached++;
        if (performance.now() - beganMs > OVERLOAD_DEADLINE_MS) throw new Error("it was too late");
      }).catch((error) => {
        failed++;
        note("A workload was not attached", { reason: messageOf(error) });
      });
    });
    return failed;
  },

  /** For this long, each member asks for its networks as the plugin for Docker does. */
  async docker({ forMs }: { forMs: number }) {
    const endMs = Date.now() + forMs;
    await Promise.all([...members.keys()].map(async (place) => {
      for (
        let waitMs = Math.random() * DOCKER_MS;
        Date.now() + waitMs < endMs;
        waitMs = DOCKER_MS
      ) {
        await pause(waitMs);
        await agentAt(place).joinableNetworks(new AbortController().signal)
          .catch((error) => note("Docker got no networks", { reason: messageOf(error) }));
      }
    }));
  },

  census({ sinceMs = 0, network = "", endpoints = 0 }): Census {
    let [connected, back, informed, changedAtMs, checkedAtMs] = [0, 0, 0, 0, 0];
    for (const member of members.values()) {
      if (member.agent?.connected) connected++;
      if (member.agent?.connected && member.heardAtMs > sinceMs) back++;
      const known = member.agent?.projection()?.networks.find(({ name }) => name === network);
      if (known !== undefined && known.endpoints.length >= endpoints) informed++;
      changedAtMs = Math.max(changedAtMs, member.changedAtMs);
      checkedAtMs = Math.max(checkedAtMs, member.checkedAtMs);
    }
    const own = { pid: Deno.pid, joined: members.size, attached, behindMs: standstillMs() };
    return { ...own, connected, back, informed, changedAtMs, checkedAtMs };
  },

  /** For each member, the programs that it has fetched a part of, and the versions that it has tried. */
  upgrades() {
    return [...members.values()].map(({ upgrades }) => ({
      fetched: [...upgrades.received.keys()],
      tried: upgrades.tried,
    }));
  },

  /** The troubles since the last call. */
  troubles() {
    const all = [...troubles];
    troubles.clear();
    return all;
  },
};

export type Commands = typeof commands;

if (import.meta.main) {
  const [path = ""] = Deno.args;
  dialFromOwnAddresses();
  readStreamsInTurn();
  // The store of attachments sets the mode of its file, so there has to be one of this name.
  Deno.chdir(Deno.makeTempDirSync({ dir: "/run" }));
  Deno.writeTextFileSync(IN_MEMORY, "");
  const onError = (error: unknown) => new Response(messageOf(error), { status: 500 });
  Deno.serve({ path, onListen() {}, onError }, async (request) => {
    const name = new URL(request.url).pathname.slice(1) as keyof Commands;
    return Response.json(await commands[name](await request.json()) ?? null);
  });
}
