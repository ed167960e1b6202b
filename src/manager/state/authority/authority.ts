import { present } from "../../../base/mod.ts";
import type { Decide } from "../decision.ts";
import { findNode } from "../nodes/nodes.ts";
import { reject } from "../rejected.ts";
import {
  changeHistory,
  firstRoot,
  holdsRotation,
  isTokenDead,
  MAX_REPLACED,
} from "./root_history.ts";

/** Nodes learn together with the managers whether an earlier root is still trusted. */
const ROOTS_CHANGED = { authority: true, managers: true } as const;

/** Maximum number of trusted roots, when rotations overlap. A member of an older root heals as if given up. */
const MAX_TRUSTED = 8;

export const rotateRoot: Decide<"ca.rotate"> = (tables, body) => {
  const { root, rootKey, rootNumber, crossCertificate } = body;
  const cluster = tables.requireCluster();
  const { authority: { roots }, rootHistory: before } = cluster;
  if (rootNumber !== before.rootNumber + 1) {
    reject("rotation-conflict", "Another CA rotation has just started. See `agent ca status`");
  }
  return {
    commit: () => {
      const last = { root: present(roots[0], "The root CA that signs"), crossCertificate };
      const replaced = [...before.replaced, last].slice(-MAX_REPLACED);
      tables.setCluster({
        ...cluster,
        authority: { roots: [root, ...roots].slice(0, MAX_TRUSTED), rootKey },
        rootHistory: { ...firstRoot(tables.timeMs), rootNumber, replaced },
      });
      for (const token of tables.tokens.values()) {
        const { pinnedRoot = token.rootNumber ?? 0 } = token;
        // Its hosts find the new root by the cross-certificates.
        const outlasts = token.needsApproval && !isTokenDead(token, before) &&
          rootNumber - pinnedRoot <= MAX_REPLACED;
        if (outlasts) tables.putToken({ ...token, rootNumber, pinnedRoot });
      }
      // Login tokens die with the root: a former manager may have seen them.
      for (const { id, spkiHash } of tables.operators.values()) {
        if (spkiHash === null) tables.operators.delete(id);
      }
      return { value: { rootNumber }, touched: ROOTS_CHANGED };
    },
  };
};

export const finishRotation: Decide<"ca.finish"> = (tables, { rootNumber }) => {
  const cluster = tables.requireCluster();
  const { authority, rootHistory: history } = cluster;
  const value = { rootNumber: history.rootNumber };
  const isHeld = tables.nodes.values().some((node) => holdsRotation(node, history));
  if (isHeld || rootNumber !== history.rootNumber || authority.roots.length === 1) return { value };
  return {
    commit: () => {
      const roots = authority.roots.slice(0, 1);
      tables.setCluster({ ...cluster, authority: { ...authority, roots } });
      return { value, touched: ROOTS_CHANGED };
    },
  };
};

export const giveUpMember: Decide<"ca.give-up"> = (tables, { id }) => {
  const node = findNode(tables, id);
  const history = tables.requireCluster().rootHistory;
  if (!holdsRotation(node, history)) return { value: { id } };
  return {
    commit: () => {
      changeHistory(tables, { givenUp: [...history.givenUp, id] });
      return { value: { id }, touched: {} };
    },
  };
};

export const askForRenewal: Decide<"ca.renew"> = (tables, { id }) => {
  const nodes = id === undefined ? [...tables.nodes.values()] : [findNode(tables, id)];
  return {
    commit: (revision) => {
      for (const node of nodes) {
        const certificates = node.certificates.map((record) => ({ ...record, isDue: true }));
        tables.putNode({ ...node, certificates, revision });
      }
      return { value: { nodes: nodes.length }, touched: {} };
    },
  };
};

export const retireKey: Decide<"node.retire-key"> = (tables, { id, serial }) => {
  const node = findNode(tables, id);
  const [newest, earlier] = node.certificates;
  if (newest?.serial !== serial || earlier === undefined) return { value: { id } };
  return {
    commit: () => {
      // The node's revision stays, so that a person's change of the node does not fail.
      tables.putNode({ ...node, certificates: [newest] });
      const managers = node.role === "manager" && { managers: true as const };
      return { value: { id }, touched: { rekeyedNodes: [node.id], ...managers } };
    },
  };
};
