/** The commands of a rollout. The leader chooses the hosts, because only it knows which of them answer. */
import type { Decide, Decision } from "../decision.ts";
import { reject } from "../rejected.ts";

/** Maximum number of statements that the state keeps. A host that has missed older ones needs its key from root. */
const MAX_STATEMENTS = 64;

export const startRollout: Decide<"rollout.start"> = ({ rollouts }, body) =>
  change(() => rollouts.begin({ ...body, state: "running", wave: 1, failures: 0 }));

export const updateRollout: Decide<"rollout.update"> = ({ rollouts }, { state }) => {
  const { current } = rollouts;
  if (current?.state === state) return { value: {} };
  if (current === null || current.state === "cancelled") {
    reject("not-found", "There is no rollout: agent upgrade start begins one");
  }
  if (current.state === "stopped" && state === "paused") return { value: {} };
  const failures = current.state === "stopped" && state === "running" ? 0 : current.failures;
  return change(() => rollouts.current = { ...current, state, failures });
};

export const admitHost: Decide<"rollout.admit"> = (tables, { rolloutId, nodeId, wave }) => {
  const { rollouts, rollouts: { current }, nodes, steadyMs } = tables;
  const isDue = current?.id === rolloutId && current.state === "running";
  if (!isDue || !nodes.has(nodeId) || rollouts.turns.has(nodeId)) return { value: {} };
  return change(() => {
    rollouts.current = { ...current, wave };
    rollouts.putTurn({ id: nodeId, wave, sinceMs: steadyMs, result: "open" });
  });
};

export const settleTurn: Decide<"rollout.settle"> = ({ rollouts }, body) => {
  const { rolloutId, nodeId, result, ...reason } = body;
  const [current, turn] = [rollouts.current, rollouts.turns.get(nodeId)];
  if (current?.id !== rolloutId || turn?.result !== "open") return { value: {} };
  return change(() => {
    if (result === "dropped") return rollouts.deleteTurn(nodeId);
    rollouts.putTurn({ ...turn, result, ...reason });
    if (result === "passed") return;
    const failures = current.failures + 1;
    const stops = failures > current.maxFailures && current.state !== "cancelled";
    rollouts.current = { ...current, failures, state: stops ? "stopped" : current.state };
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
      `This key has signed a different statement ${body.number}: raise the number`,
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
