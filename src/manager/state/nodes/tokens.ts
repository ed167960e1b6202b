import type { Id } from "../../../base/mod.ts";
import type { CommandBodies, Moment, Rejection, RootHistory, Token } from "../../../model/mod.ts";
import { Level, SHORT_LIVED_MS } from "../../../protocol/mod.ts";
import { extendedBy, remainingMs } from "../authority/lifetimes.ts";
import { findOperator, operatorRemainingMs, SAME_END_MS } from "../authority/operators.ts";
import { isTokenDead } from "../authority/root_history.ts";
import type { Decide } from "../decision.ts";
import { reject, rejectValue, requireRevision } from "../rejected.ts";
import { isSpokeSite, keepSite } from "../sites/site_table.ts";
import { isForSpoke } from "../spokes/joining.ts";
import type { Tables } from "../tables.ts";
import { requireEphemeralTerms } from "./eviction.ts";
import { findReplaceable } from "./replacement.ts";

/** How long an expired token is kept, so that a host that tries it learns that it has expired. */
const EXPIRED_KEPT_MS = 7 * 24 * 60 * 60 * 1000;
/** How long to keep an expired long-lived token, which can still be extended. Images that contain it may be out of reach. */
const LONG_LIVED_KEPT_MS = 365 * 24 * 60 * 60 * 1000;

export const createToken: Decide<"token.create"> = (tables, body) => {
  if (tables.tokens.has(body.id)) rejectValue("/id", "A token with this ID already exists");
  if (tables.tokenBySecret.has(body.secretHash)) {
    rejectValue("/secretHash", "A token with this secret already exists");
  }
  const { operatorId, replacesNode, removeAfterMs } = body;
  if (removeAfterMs !== undefined) requireEphemeralTerms(body);
  if (replacesNode !== undefined) requireReplacement(tables, replacesNode, body);
  const isSpoke = isForSpoke(tables, body);
  const { generation } = tables.requireCluster();
  const limitMs = operatorId === undefined
    ? Infinity
    : operatorRemainingMs(findOperator(tables, operatorId), tables.now);
  return {
    commit: (revision) => {
      for (const old of tables.tokens.values()) {
        if (keptUntilMs(tables, old) < tables.steadyMs) tables.deleteToken(old);
      }
      const token: Token = {
        id: body.id,
        secretHash: body.secretHash,
        role: body.role,
        created: tables.now,
        lifetimeMs: Math.max(0, Math.min(body.lifetimeMs, limitMs)),
        ...(operatorId !== undefined && { operatorId }),
        ...(body.labels !== undefined && { labels: body.labels }),
        ...(body.site !== undefined && { site: body.site }),
        ...(isSpoke && { isSpoke }),
        ...(body.needsApproval === true && { needsApproval: true }),
        ...(body.needsApproval === true && generation > 0 && tables.level >= Level.workloads &&
          { generation }),
        ...(replacesNode !== undefined && { replacesNode }),
        ...(removeAfterMs !== undefined && { removeAfterMs }),
        usesLeft: body.uses,
        ...(tables.level >= Level.tenants && body.lifetimeMs > SHORT_LIVED_MS &&
          { usesGranted: body.uses }),
        revision,
        ...(body.rootNumber !== undefined && { rootNumber: body.rootNumber }),
      };
      if (isSpoke && body.site !== undefined && !isSpokeSite(tables, body.site)) {
        keepSite(tables, body.site, true, revision);
      }
      tables.putToken(token);
      return { value: token, touched: {} };
    },
  };
};

export const extendToken: Decide<"token.extend"> = (tables, { id, lifetimeMs, uses }) => {
  const token = findToken(tables, id);
  if (isTokenDead(token, tables.requireCluster().rootHistory)) {
    reject(
      "token-dead",
      "The token is revoked, because the cluster's root CA was replaced, so it cannot be " +
        "extended. Create a new one: agent token create",
    );
  }
  if (uses !== undefined && token.replacesNode !== undefined) {
    rejectValue("/uses", "A token that replaces a node can be used by only one host");
  }
  const wantedMs = lifetimeMs ?? (uses === undefined ? token.lifetimeMs : null);
  const extended = wantedMs === null
    ? token
    : extendedBy(token, withinRights(tables, token, wantedMs), tables.now);
  const addsUses = uses !== undefined && uses > token.usesLeft;
  if (extended === token && !addsUses) return { value: token };
  return {
    commit: (revision) => {
      const updated: Token = {
        ...extended,
        ...(addsUses && { usesLeft: uses, usesGranted: uses }),
        revision,
      };
      tables.putToken(updated);
      return { value: updated, touched: {} };
    },
  };
};

export const deleteToken: Decide<"token.delete"> = (tables, body) => {
  const token = findToken(tables, body.id);
  requireRevision(token.revision, body.ifRevision);
  return {
    commit: () => {
      tables.deleteToken(token);
      return { value: { id: token.id }, touched: {} };
    },
  };
};

/** Why a token admits no further host; null: it does. */
export function refusalOfToken(token: Token, now: Moment, history: RootHistory): Rejection | null {
  const refusal = (code: Rejection["code"], why: string): Rejection => (
    { code, message: `The token ${why}. Create a new one on a manager: agent token create` }
  );
  if (remainingMs(token, now) <= 0) return refusal("token-expired", "has expired");
  if (token.usesLeft <= 0) return refusal("token-used-up", "is used up");
  return isTokenDead(token, history)
    ? refusal("token-dead", "is revoked, because the cluster's root CA was replaced")
    : null;
}

function findToken(tables: Tables, id: Id): Token {
  return tables.tokens.get(id) ?? reject("not-found", `There is no token ${id}`, { field: "/id" });
}

/** The steady time until which a token stays in the state. */
function keptUntilMs({ level }: Tables, { created, extended, lifetimeMs }: Token): number {
  const endMs = (extended ?? created).steadyMs + lifetimeMs;
  const isLongLived = level >= Level.tenants && endMs - created.steadyMs > SHORT_LIVED_MS;
  return endMs + (isLongLived ? LONG_LIVED_KEPT_MS : EXPIRED_KEPT_MS);
}

/** A lifetime that ends no later than the rights of the token's operator. @throws {Rejected} when that would gain nothing */
function withinRights(tables: Tables, token: Token, wantedMs: number): number {
  if (token.operatorId === undefined) return wantedMs;
  const operator = findOperator(tables, token.operatorId);
  const limitMs = operatorRemainingMs(operator, tables.now);
  // Moments after the operator was extended, the same duration is slightly too long.
  if (wantedMs <= limitMs + SAME_END_MS && limitMs > 0) return Math.min(wantedMs, limitMs);
  if (limitMs > Math.max(0, remainingMs(token, tables.now)) + SAME_END_MS) return limitMs;
  reject(
    "token-expired",
    `The token cannot outlast the access of ${operator.name}, who created it. ` +
      `First run: agent operator extend ${operator.name}`,
  );
}

function requireReplacement(tables: Tables, id: Id, body: CommandBodies["token.create"]): void {
  const what = `A token that replaces ${
    findReplaceable(tables, id, "/replacesNode").facts.hostname
  }`;
  if (body.role !== "worker") rejectValue("/role", `${what} must have the worker role`);
  if (body.uses !== 1) rejectValue("/uses", `${what} can be used by only one host`);
  if (body.labels !== undefined) {
    rejectValue("/labels", `${what} inherits that node's labels, so it cannot set its own`);
  }
  if (body.site !== undefined) {
    rejectValue("/site", `${what} inherits that node's site, so it cannot set its own`);
  }
  if (body.isSpoke !== undefined) {
    rejectValue("/isSpoke", `${what} inherits that node's site, so it cannot set its own`);
  }
}
