import { canonicalJson } from "../../base/mod.ts";
import type { Settings } from "../../model/mod.ts";
import { firstRoot } from "./authority/root_history.ts";
import type { Decide } from "./decision.ts";
import { newMember } from "./nodes/nodes.ts";
import { requireCarrierPortFree } from "./nodes/sites.ts";
import { reject, rejectValue, requireRevision } from "./rejected.ts";
import { requirePoolFree } from "./routes/claims.ts";
import { requireConsistent } from "./settings.ts";
import type { Tables } from "./tables.ts";

export const createCluster: Decide<"cluster.create"> = (tables, body) => {
  if (tables.cluster !== null) {
    reject("cluster-exists", `The cluster ${tables.cluster.clusterId} already exists`);
  }
  requireConsistent(body.settings, "/settings");
  if (body.node.role !== "manager") {
    reject("invalid-value", "The first node must be a manager", { field: "/node/role" });
  }
  const addMember = newMember(tables, body.node, null);
  return {
    commit: (revision) => {
      const { clusterId, incarnation, authority, settings } = body;
      tables.setCluster({
        clusterId,
        incarnation,
        generation: 0,
        authority,
        rootHistory: firstRoot(tables.timeMs),
        settings,
        settingsRevision: revision,
      });
      tables.level = body.level ?? tables.level;
      addMember(revision);
      return {
        value: { id: body.node.id },
        touched: { nodes: [body.node.id], settings: true, authority: true, managers: true },
      };
    },
  };
};

export const updateCluster: Decide<"cluster.update"> = (tables, body) => {
  const cluster = tables.requireCluster();
  requireRevision(cluster.settingsRevision, body.ifRevision);
  const settings: Settings = { ...cluster.settings, ...body.settings };
  requireConsistent(settings, "/settings");
  if (canonicalJson({ ...settings }) === canonicalJson({ ...cluster.settings })) {
    return { value: { settings, settingsRevision: cluster.settingsRevision } };
  }
  if (settings.controlPort !== cluster.settings.controlPort) {
    rejectValue(
      "/settings/controlPort",
      "Each manager has its own control port. " +
        "To change it, run `agent advertise ADDRESS:PORT` on that manager",
    );
  }
  requirePortsUnused(tables, settings);
  if (settings.addressPool !== cluster.settings.addressPool) {
    requirePoolFree(tables, settings.addressPool, "/settings/addressPool");
  }
  if (tables.sites.areSeveral) requireCarrierPortFree(settings, "/settings");
  return {
    commit: (revision) => {
      tables.setCluster({ ...cluster, settings, settingsRevision: revision });
      const projected = settings.plainVxlanPort !== cluster.settings.plainVxlanPort ||
        settings.addressPool !== cluster.settings.addressPool ||
        settings.minUnderlayMtuBytes !== cluster.settings.minUnderlayMtuBytes ||
        settings.cipher !== cluster.settings.cipher ||
        settings.copyDscp !== cluster.settings.copyDscp ||
        settings.workAlone !== cluster.settings.workAlone ||
        settings.podLinkLocal !== cluster.settings.podLinkLocal ||
        settings.openMetadata !== cluster.settings.openMetadata ||
        settings.siteMtuBytes !== cluster.settings.siteMtuBytes;
      return {
        value: { settings, settingsRevision: revision },
        touched: { nodes: projected ? tables.nodes.keys() : [], settings: true },
      };
    },
  };
};

/** The port is in the selectors of SAs and policies: after a change none of them would match. */
function requirePortsUnused(tables: Tables, settings: Settings): void {
  if (settings.encryptedVxlanPortBase === tables.requireCluster().settings.encryptedVxlanPortBase) {
    return;
  }
  if (tables.transit !== null) {
    reject(
      "in-use",
      "The current port range is in use for transit encryption, which is active while the " +
        "cluster has several sites or an ingress port on an encrypted network",
      { field: "/settings/encryptedVxlanPortBase" },
    );
  }
  const encrypted = [...tables.networks.values()].filter(({ keys }) => keys !== null);
  if (encrypted.length === 0) return;
  reject(
    "in-use",
    `The current port range is in use by encrypted networks (${encrypted.length}). Delete them first`,
    {
      field: "/settings/encryptedVxlanPortBase",
      details: { networks: encrypted.slice(0, 100).map(({ id }) => id) },
    },
  );
}
