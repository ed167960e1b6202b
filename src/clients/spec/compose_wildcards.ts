/** The wildcard aliases of a Compose file. A host cannot give its workloads such names, so `agent apply` makes DNS records of them. Pure. */
import { messageOf } from "../../base/mod.ts";
import { parseRecordName } from "../../protocol/mod.ts";
import { type ComposeFile, placesOf } from "./compose_shapes.ts";

/** A wildcard alias of one service. */
export interface WildcardAlias {
  /** As the name of a record. */
  readonly name: string;
  /** The name of the service. */
  readonly service: string;
  /** A name of the service's containers that is unambiguous on a network shared with other projects. */
  readonly qualifiedService: string;
}

/** The wildcard aliases on one network. */
export interface WildcardAliases {
  readonly aliases: readonly WildcardAlias[];
  /** Why the others have no effect, each as a sentence. */
  readonly notes: readonly string[];
}

/** The wildcard aliases on the network with this key. */
export function wildcardAliases(file: ComposeFile, project: string, key: string): WildcardAliases {
  const aliases = new Map<string, WildcardAlias>();
  const notes: string[] = [];
  for (const [given, one] of Object.entries(file.services ?? {})) {
    const service = given.toLowerCase();
    const at = `services.${given}.networks.${key}.aliases`;
    for (const alias of placesOf(one)[key]?.aliases?.filter((text) => text.includes("*")) ?? []) {
      try {
        const name = parseRecordName(alias);
        const qualifiedService = one?.container_name?.toLowerCase() || `${project}_${service}`;
        const first = aliases.getOrInsert(name, { name, service, qualifiedService });
        if (first.service === service) continue;
        notes.push(`${at}: ${name} has no effect, because ${first.service} has the same wildcard.`);
      } catch (error) {
        notes.push(`${at}: ${messageOf(error)}.`);
      }
    }
  }
  return { aliases: [...aliases.values()], notes };
}
