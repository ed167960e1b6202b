import { type Id, isId, type Role } from "../../base/mod.ts";

/** The member that a certificate names. */
export interface Member {
  /** Its cluster. */
  readonly clusterId: Id;
  /** Its role. */
  readonly role: Role;
  /** Id of the node or the operator. */
  readonly id: Id;
}

const URI = /^agent:\/\/([a-z2-7]{26})\/(manager|worker|operator)\/([a-z2-7]{26})$/;

/** `agent://<cluster>/<role>/<id>`: the only name in a certificate that is an identity. */
export function formatMemberUri(member: Member): string {
  return `agent://${member.clusterId}/${member.role}/${member.id}`;
}

/** The member that a URI names; null unless the URI has exactly the form written here. */
export function parseMemberUri(uri: string): Member | null {
  const [, clusterId, role, id] = URI.exec(uri) ?? [];
  if (clusterId === undefined || id === undefined || !isId(clusterId) || !isId(id)) return null;
  if (role !== "manager" && role !== "worker" && role !== "operator") return null;
  return { clusterId, role, id };
}

/** The DNS domain of a cluster. The root's name constraint allows server names only in it. */
export function clusterDomain(clusterId: Id): string {
  return `${clusterId}.agent.internal`;
}

/** The server name of every manager, whatever its address: `manager.<cluster>.agent.internal`. */
export function managerServerName(clusterId: Id): string {
  return `manager.${clusterDomain(clusterId)}`;
}
