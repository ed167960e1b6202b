import { type Id, isSameJson, quote } from "../../../base/mod.ts";
import type { Moment, Operator } from "../../../model/mod.ts";
import { ageMs } from "../../../protocol/mod.ts";
import type { Decide } from "../decision.ts";
import { narrowConnectionLimits } from "../operator_limits/connections.ts";
import { reject, rejectValue, requireRevision } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { extendedBy, remainingMs } from "./lifetimes.ts";
import { isTokenDead } from "./root_history.ts";

/** How long a login token can be used. */
const TOKEN_LIFETIME_MS = 24 * 60 * 60 * 1000;
/** Maximum number of operators. It is small, so they have no index. */
const MAX_OPERATORS = 1000;
/** Maximum difference between two ends that count as the same. The two clocks of an age drift apart. */
export const SAME_END_MS = 60_000;

/** How long an operator still has its rights, or can log in if it has not yet; 0 or less: that is over. */
export function operatorRemainingMs(operator: Operator, now: Moment): number {
  const invitationMs = operator.spkiHash === null
    ? TOKEN_LIFETIME_MS - ageMs(operator.created, now)
    : Infinity;
  return Math.min(remainingMs(operator, now), invitationMs);
}

export const createOperator: Decide<"operator.create"> = (tables, body) => {
  const { operators, nodes } = tables;
  if (operators.has(body.id) || nodes.has(body.id)) rejectValue("/id", "The ID is already in use");
  if (operators.values().some(({ name }) => name === body.name)) {
    reject(
      "name-taken",
      `An operator named ${quote(body.name)} already exists. ` +
        `To replace it, first run: agent operator rm ${body.name}`,
      { field: "/name" },
    );
  }
  if (operators.size >= MAX_OPERATORS) {
    reject(
      "in-use",
      `A cluster can have at most ${MAX_OPERATORS} operators. Remove any that have expired`,
    );
  }
  return {
    commit: (revision) => {
      const operator: Operator = { ...body, spkiHash: null, created: tables.now, revision };
      operators.set(operator.id, operator);
      return { value: operator, touched: {} };
    },
  };
};

export const logInOperator: Decide<"operator.login"> = (tables, { id, spkiHash }) => {
  const operator = findOperator(tables, id);
  if (operator.spkiHash === spkiHash) return { value: operator };
  const advice =
    `On a manager, run \`agent operator rm ${operator.name}\`, then add the operator again`;
  if (operator.spkiHash !== null) {
    reject("token-used-up", `This token has already been used to log in. ${advice}`);
  }
  if (operatorRemainingMs(operator, tables.now) <= 0) {
    reject("token-expired", `The token has expired. ${advice}`);
  }
  if (tables.requireCluster().rootHistory.isDue) {
    reject(
      "token-dead",
      "The token is revoked, because the cluster's root CA is being replaced. " +
        "Run `agent operator add` on a manager",
    );
  }
  if (
    tables.nodeBySpki.has(spkiHash) ||
    tables.operators.values().some((one) => one.spkiHash === spkiHash)
  ) {
    rejectValue("/csr", "The key is already in use. Generate a new key");
  }
  return {
    commit: (revision) => {
      const updated: Operator = { ...operator, spkiHash, revision };
      tables.operators.set(id, updated);
      return { value: updated, touched: {} };
    },
  };
};

export const extendOperator: Decide<"operator.extend"> = (tables, { id, lifetimeMs }) => {
  const [operator, { now }] = [findOperator(tables, id), tables];
  const leftMs = operatorRemainingMs(operator, now);
  if (operator.spkiHash === null && leftMs <= 0) {
    reject(
      "token-expired",
      `${operator.name} has never logged in, and the login token has expired. ` +
        `Run \`agent operator rm ${operator.name}\`, then add the operator again`,
    );
  }
  const extended = extendedBy(operator, lifetimeMs ?? operator.lifetimeMs, now);
  if (extended === operator) return { value: operator };
  return {
    commit: (revision) => {
      const { rootHistory } = tables.requireCluster();
      for (const token of tables.tokens.values()) {
        // Such a token is in images, and admits nobody by itself.
        const follows = token.operatorId === id && token.needsApproval === true &&
          remainingMs(token, now) > leftMs - SAME_END_MS && !isTokenDead(token, rootHistory);
        if (follows) tables.putToken({ ...extendedBy(token, extended.lifetimeMs, now), revision });
      }
      const updated: Operator = { ...extended, revision };
      tables.operators.set(id, updated);
      return { value: updated, touched: {} };
    },
  };
};

export const updateOperator: Decide<"operator.update"> = (tables, body) => {
  const operator = findOperator(tables, body.id);
  requireRevision(operator.revision, body.ifRevision);
  const { id, name, limits: before } = operator;
  // Its join tokens, and the hosts that they have admitted, would outlast a limit.
  if (before === undefined) {
    rejectValue(
      "/limits",
      `${name} has no limits to change. To limit the operator, run \`agent operator rm ${name}\`, ` +
        "then add it again with --networks",
    );
  }
  const after = { ...before, ...body.limits };
  if (isSameJson(after, before)) return { value: operator };
  return {
    commit: (revision) => {
      const nodes = narrowConnectionLimits(tables, { before, after }, revision);
      tables.networksByPattern.forget(before);
      const updated: Operator = { ...operator, limits: after, revision };
      tables.operators.set(id, updated);
      return { value: updated, touched: { nodes } };
    },
  };
};

export const deleteOperator: Decide<"operator.delete"> = (tables, { id, ifRevision }) => {
  const { revision, limits } = findOperator(tables, id);
  requireRevision(revision, ifRevision);
  return {
    commit: () => {
      tables.operators.delete(id);
      if (limits !== undefined) tables.networksByPattern.forget(limits);
      for (const token of tables.tokens.values()) {
        if (token.operatorId === id) tables.deleteToken(token);
      }
      return { value: { id }, touched: {} };
    },
  };
};

/** @throws {Rejected} `not-found` */
export function findOperator(tables: Tables, id: Id): Operator {
  return tables.operators.get(id) ?? reject("not-found", `There is no operator ${id}`);
}
