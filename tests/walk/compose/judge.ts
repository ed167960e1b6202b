/**
 * Holds the worker to its promise: each container has what its user asked for, or `agent doctor` names it and its advice works.
 * The doctor must not name a container that works, and no shared label may ever have led to a different container.
 */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import type { Notice } from "../../../src/health/mod.ts";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { pause } from "../../lab/cluster/wait.ts";
import { noticesOn } from "../../lab/sites/doctor.ts";
import { assertNone, checkLog as checkAgentLog } from "../checks.ts";
import { type Difference, findDifferences } from "./differences.ts";
import { observeDocker, recreateLine } from "./docker.ts";
import { restartDocker } from "./machines.ts";
import { CONTAINER_NAMES, SIDECAR } from "./model.ts";
import type { Prober } from "./prober.ts";
import { type ComposeWalk, TIMEOUT_MS } from "./walk.ts";

/** How long a probe waits for its answer, in the first round and at most. */
const FIRST_PROBE_MS = 300;
const LONGEST_PROBE_MS = 2000;
/** Maximum pause between two rounds. */
const LONGEST_PAUSE_MS = 700;
/** How long to wait for the host's status to name a container before running the doctor anyway. */
const DOCTOR_INTERVAL_MS = 5000;
/** Maximum number of times that the user must ask the doctor after one step. A new container leaves its sidecar behind. */
const MAX_CONSULTATIONS = 3;
/** Warnings about what the user has asked for. */
const HARMLESS = /has egress although \S+ denies it|Proxies do not see the walk labels/;
/** What the agent may log as an error: `nft flush ruleset` has removed a table that it was about to change. */
const FLUSHED = /of table \w+ agent\w*: ENOENT/;

export function checkLog(host: ClusterHost): void {
  checkAgentLog(host, FLUSHED);
}

const wordsOf = ({ title, text, command }: Notice): string =>
  `${title}: ${text}${command ? ` \`${command}\`` : ""}`;
const namedIn = (notice: Notice): string[] => [...new Set(wordsOf(notice).match(CONTAINER_NAMES))];

export class Judge {
  readonly #walk: ComposeWalk;
  readonly #prober: Prober;
  #lastDoctor = { faults: "[]", atMs: 0, notices: [] as readonly Notice[] };

  constructor(walk: ComposeWalk, prober: Prober) {
    this.#walk = walk;
    this.#prober = prober;
  }

  /** Waits until everything works. Follows the doctor's advice for the containers `mayLack`, and for no others. */
  async check(mayLack: readonly string[] = []): Promise<void> {
    const followed: string[] = [];
    for (let turn = 0;; turn++) {
      const notices = await this.diagnose(turn === 0 ? mayLack : [...mayLack, SIDECAR], followed);
      if (notices.length === 0) return;
      assert(turn < MAX_CONSULTATIONS, "The doctor's advice leads to no end");
      await this.#follow(notices);
      followed.push(...notices.map(wordsOf));
    }
  }

  /**
   * Waits until each difference is explained by one of the containers `mayLack`, which the doctor names. Returns those notices.
   *
   * @param followed advice that has been followed, and so explains nothing any more
   */
  async diagnose(mayLack: readonly string[], followed: readonly string[] = []): Promise<Notice[]> {
    const { model } = this.#walk;
    const beganMs = performance.now();
    for (let probeMs = FIRST_PROBE_MS;; probeMs = Math.min(1.5 * probeMs, LONGEST_PROBE_MS)) {
      // A container may end in the middle of a round.
      const differences: Difference[] = await findDifferences(this.#walk, this.#prober, probeMs)
        .catch((error) => [{ text: `${error}`, needs: [] }]);
      this.#assertNotMisrouted();
      const waitedMs = performance.now() - beganMs;
      const all = await this.#notices({ isOverdue: waitedMs > DOCTOR_INTERVAL_MS });
      const lacking = mayLack.filter((one) => differences.some(({ needs }) => needs.includes(one)));
      const helpful = all.filter((notice) =>
        !followed.includes(wordsOf(notice)) && namedIn(notice).some((one) => lacking.includes(one))
      );
      const named = helpful.flatMap(namedIn).filter((one) => lacking.includes(one));
      // A stopped container that cannot start is worth a notice, but needs none.
      const cannotStart = (name: string): boolean => {
        const container = model.container(name);
        return container?.state === "stopped" && (model.isOrphan(container) || model.lacksLabel);
      };
      const wrong = [
        ...differences.filter(({ needs }) => !needs.some((one) => named.includes(one)))
          .map(({ text }) => text),
        ...all.filter((notice) => !helpful.includes(notice) && !namedIn(notice).some(cannotStart))
          .map((notice) => `agent doctor says: ${wordsOf(notice)}`),
      ];
      if (wrong.length === 0) {
        for (const notice of helpful) this.#walk.note(`# agent doctor: ${wordsOf(notice)}`);
        return helpful;
      }
      if (waitedMs > TIMEOUT_MS) assertNone("The host differs from the model", wrong);
      await pause(Math.min(LONGEST_PAUSE_MS, 100 + waitedMs / 4));
    }
  }

  #assertNotMisrouted(): void {
    const lines = [this.#walk.host, this.#walk.manager].flatMap(({ lab }) => {
      const path = lab.path("/opt/walk/misrouted");
      return existsSync(path) ? Deno.readTextFileSync(path).trim().split("\n") : [];
    });
    assertNone("Shared labels have led to a different container", [...new Set(lines)]);
  }

  /** The doctor's notices that name a container. A run of the program is slow, so the host's status decides when one is due. */
  async #notices({ isOverdue }: { isOverdue: boolean }): Promise<readonly Notice[]> {
    const { host } = this.#walk;
    const status = await host.socket.get("/v1/self");
    const faults = JSON.stringify(
      [...status.hostFaults, ...status.faults].filter((fault) =>
        fault.code !== "labels-not-shared" && JSON.stringify(fault).match(CONTAINER_NAMES)
      ),
    );
    const last = this.#lastDoctor;
    const isOld = isOverdue && performance.now() - last.atMs > DOCTOR_INTERVAL_MS;
    if (faults === last.faults && !isOld) return last.notices;
    const notices = (faults === "[]" && !isOld ? [] : await noticesOn(host))
      .filter((notice) => namedIn(notice).length > 0 && !HARMLESS.test(wordsOf(notice)));
    this.#lastDoctor = { faults, atMs: performance.now(), notices };
    return notices;
  }

  /** Types the commands in backticks. Advice to run a container again has none, because only its user knows the options. */
  async #follow(notices: readonly Notice[]): Promise<void> {
    const walk = this.#walk;
    const { model } = walk;
    for (const notice of notices) {
      walk.counts.advice++;
      const words = wordsOf(notice);
      const named = namedIn(notice).flatMap((name) => model.container(name) ?? []);
      const services = named.flatMap(({ service }) => service ?? []).join(" ");
      const commands = [...words.matchAll(/`((?:docker|agent|systemctl) [^`]+)`/g)];
      for (const [, command] of commands) {
        if (command === "systemctl restart docker") await restartDocker(walk);
        else if (command.startsWith("agent") && /on a manager/.test(words)) {
          await walk.sh(command, walk.manager);
        } else await walk.sh(command.replace("SERVICE", services));
      }
      const { containers } = await observeDocker(walk);
      const isAdvised = commands.length === 0 && /run (it|them) again|recreate/i.test(words);
      assert(commands.length > 0 || isAdvised, `The doctor gives no advice: ${words}`);
      for (const container of named.filter(({ state }) => state === "running")) {
        if (isAdvised || !containers.has(container.name)) {
          await walk.sh(recreateLine(walk, container));
        }
        container.seen = undefined;
      }
    }
  }
}
