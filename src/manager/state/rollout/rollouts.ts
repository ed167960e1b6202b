/** The commands of a rollout. The leader chooses the hosts, because only it knows which of them answer. */
import type { NewRollout, Rollout, RolloutTurn } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { Decide, Decision } from "../decision.ts";
import { reject } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { coversRollout, isChosen } from "./selection.ts";

/** Maximum number of statements that the state keeps. A host that has missed older ones needs its key from root. */
const MAX_STATEMENTS = 64;

export const startRollout: Decide<"rollout.start"> = (tables, { keeps, ...body }) => {
  const { rollouts } = tables;
  if (rollouts.isWithdrawn(body.version)) {
    reject("invalid-value", `Version ${body.version} was withdrawn`);
  }
  const rollout: Rollout = { ...body, state: "running", wave: 1, failures: 0 };
  return change(() => rollouts.begin(rollout, inheritedTurns(tables, body), keeps));
};

/** Hosts that already passed this version, such as a first ring, form wave 0, so that their fallbacks and silence still count. */
function inheritedTurns(
  { rollouts, nodes, level }: Tables,
  next: NewRollout,
): readonly RolloutTurn[] {
  if (level < Level.unattended) return [];
  const runs = rollouts.runs.filter(({ rollout }) => rollout.version === next.version);
  const isExcused = runs.some(({ rollout }) =>
    coversRollout(next, rollout) && coversRollout(rollout, next)
  );
  return runs.flatMap(({ turns }) => [...turns.values()]).filter(({ id, result }) => {
    const node = nodes.get(id);
    return result === "passed" && node !== undefined && isChosen(next, node);
  }).map(({ id, sinceMs, result }) => ({
    id,
    wave: 0,
    sinceMs,
    result,
    ...(isExcused && { isExcused }),
  }));
}

/** Without a version, pausing or cancelling stops all upgrading. Resuming leaves alone what was paused separately. */
export const updateRollout: Decide<"rollout.update"> = ({ rollouts }, { state, version }) => {
  const newestId = rollouts.current?.id;
  const isMeant = (rollout: Rollout): boolean =>
    version !== undefined
      ? rollout.version === version
      : state !== "running" || rollout.id === newestId ||
        (rollout.state === "paused" && rollout.pausedWith === newestId);
  const runs = rollouts.runs
    .filter(({ rollout }) => isMeant(rollout))
    .filter(({ rollout }) => rollout.state !== "cancelled" || state === "cancelled");
  if (runs.length === 0) {
    reject(
      "not-found",
      version === undefined
        ? "There is no rollout. Start one with `agent upgrade start`"
        : `There is no rollout of version ${version}. See agent upgrade status`,
    );
  }
  const changed = runs.filter(({ rollout }) =>
    (rollout.state !== state || (version !== undefined && rollout.pausedWith !== undefined)) &&
    !(rollout.state === "stopped" && state === "paused")
  );
  if (changed.length === 0) return { value: {} };
  return change(() => {
    for (const run of changed) {
      const { pausedWith: _, ...rollout } = run.rollout;
      const followsNewest = state === "paused" && version === undefined && newestId !== undefined &&
        rollout.id !== newestId;
      const failures = rollout.state === "stopped" && state === "running" ? 0 : rollout.failures;
      run.rollout = { ...rollout, state, failures, ...(followsNewest && { pausedWith: newestId }) };
    }
  });
};

export const admitHost: Decide<"rollout.admit"> = (tables, { rolloutId, nodeId, wave }) => {
  const { rollouts, nodes, steadyMs } = tables;
  const run = rollouts.run(rolloutId);
  if (run?.rollout.state !== "running" || !nodes.has(nodeId) || run.turns.has(nodeId)) {
    return { value: {} };
  }
  return change(() => {
    // From now on, the host's silence or fallback says nothing about other releases.
    for (const other of rollouts.runs) {
      if (other.turns.get(nodeId)?.result !== "failed") other.deleteTurn(nodeId);
    }
    run.rollout = { ...run.rollout, wave };
    run.putTurn({ id: nodeId, wave, sinceMs: steadyMs, result: "open" });
  });
};

export const settleTurn: Decide<"rollout.settle"> = ({ rollouts, level }, body) => {
  const { rolloutId, nodeId, result, ...reason } = body;
  const run = rollouts.run(rolloutId);
  const turn = run?.turns.get(nodeId);
  if (run === undefined || turn === undefined) return { value: {} };
  const isRevised = level >= Level.unattended && turn.result === "passed" && result !== "passed";
  if (turn.result !== "open" && !isRevised) return { value: {} };
  return change(() => {
    if (result === "dropped") return run.deleteTurn(nodeId);
    run.putTurn({ ...turn, result, ...reason });
    if (result === "passed") return;
    const { rollout } = run;
    const failures = rollout.failures + 1;
    const stops = failures > rollout.maxFailures && rollout.state !== "cancelled";
    run.rollout = { ...rollout, failures, state: stops ? "stopped" : rollout.state };
  });
};

export const withdrawRelease: Decide<"release.withdraw"> = ({ rollouts }, body) => {
  const { withdrawals } = rollouts;
  const ofSigner = withdrawals.filter(({ signer }) => signer === body.signer);
  if (ofSigner.some(({ text }) => text === body.text)) return { value: {} };
  const last = ofSigner.at(-1);
  if (last !== undefined && last.number >= body.number) {
    reject(
      "name-taken",
      `This key has already signed withdrawal ${last.number}. Use a higher number`,
    );
  }
  return change(() => {
    if (withdrawals.push(body) > MAX_STATEMENTS) withdrawals.shift();
    rollouts.cancel(({ version }) => version === body.version);
  });
};

export const addKeyStatement: Decide<"release-keys.add"> = ({ rollouts: { statements } }, body) => {
  const twin = statements.find(({ number, signer }) =>
    number === body.number && signer === body.signer
  );
  if (twin?.text === body.text) return { value: {} };
  if (twin !== undefined) {
    reject(
      "name-taken",
      `This key has already signed a different statement numbered ${body.number}. Use a higher number`,
    );
  }
  return change(() => {
    if (statements.push(body) > MAX_STATEMENTS) statements.shift();
  });
};

/** No projection shows a rollout, so none of its commands touches a node. */
function change(work: () => void): Decision<"rollout.start"> {
  return {
    commit: () => {
      work();
      return { value: {}, touched: {} };
    },
  };
}
