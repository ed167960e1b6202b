import { present } from "../../../base/mod.ts";
import type { Node } from "../../../model/mod.ts";
import { siteOf } from "../../../protocol/mod.ts";
import { INGRESS_OVER_IPV6 } from "../levels.ts";
import { lackForSites } from "../nodes/site_index.ts";
import { ingressPortsOf } from "../services/ingress.ts";
import type { Tables } from "../tables.ts";
import { hasTunnel, isEncryptedPort } from "./published_ports.ts";

/** Ports of every host at which a host does not answer, all for one reason. */
export interface UnservedPorts {
  /** `8443/tcp`. */
  readonly ports: readonly string[];
  /** Names the host that cannot take part, which is this one or that of an endpoint. */
  readonly reason: string;
}

/** The ports whose endpoints a node could reach only in ESP or over IPv6, which it or their hosts cannot do. */
export function unservedPortsOf(tables: Tables, node: Node): readonly UnservedPorts[] {
  const isAllPlain = !tables.sites.areSeveral && !tables.hasEncryptedIngress;
  if (node.isSpoke || (isAllPlain && !tables.sites.hasIpv6)) return [];
  const lackOf = ({ facts }: Node) => {
    const lack = lackForSites(facts);
    return lack === null ? null : `${facts.hostname} ${lack}`;
  };
  const own = lackOf(node);
  const unserved = ingressPortsOf(tables).flatMap(([{ protocol, hostPort }, endpoints]) => {
    const isEncrypted = isEncryptedPort(tables, endpoints);
    const reasons = endpoints.map(({ nodeId }) => {
      const host = present(tables.nodes.get(nodeId), "The node of an endpoint");
      if (host.id === node.id) return null;
      const needsEsp = isEncrypted || siteOf(host) !== siteOf(node);
      return (needsEsp ? own ?? lackOf(host) : null) ?? lackOfTunnel(node) ?? lackOfTunnel(host);
    });
    const [reason = null] = reasons;
    return reason === null || reasons.includes(null)
      ? []
      : [{ port: `${hostPort}/${protocol}`, reason }];
  });
  return [...Map.groupBy(unserved, ({ reason }) => reason)]
    .map(([reason, some]) => ({ ports: some.map(({ port }) => port), reason }));
}

function lackOfTunnel(node: Node): string | null {
  if (hasTunnel(node)) return null;
  return `${node.facts.hostname} has an IPv6 underlay, and an agent below format level ` +
    `${INGRESS_OVER_IPV6.level}: upgrade it`;
}
