/** Turns the wildcard aliases of a Compose file into DNS records. It keeps all other records, which may have been added by hand. */
import type { DnsRecord } from "../../../../model/mod.ts";
import { clusterNameOf, isWildcard, Level, shellWord } from "../../../../protocol/mod.ts";
import type { NetworkSpec, NetworkView } from "../../../../protocol/schema/mod.ts";
import type { ComposeProject } from "../../../spec/mod.ts";
import type { AgentClient } from "../../api/client.ts";

/** Specifications, and what their user should know. */
export interface SpecsWithRecords {
  readonly specs: NetworkSpec[];
  readonly notes: readonly string[];
}

/** A network of the file. */
interface Place {
  readonly key: string;
  readonly spec: NetworkSpec;
  readonly isExternal: boolean;
  /** Its present records. */
  readonly records: readonly DnsRecord[];
}

/**
 * Adds the records to the specifications of the project's own networks. An external network that needs a record gets a
 * specification with nothing else.
 *
 * @param own in the order of the project's networks
 * @param all the networks of the cluster
 */
export async function withWildcardRecords(
  agent: Pick<AgentClient, "cluster">,
  project: ComposeProject,
  own: readonly NetworkSpec[],
  all: readonly NetworkView[],
  { isLimited }: { readonly isLimited: boolean },
): Promise<SpecsWithRecords> {
  const found = (name: string): NetworkView | undefined => all.find((one) => one.name === name);
  const places = [
    ...project.networks.map(({ key, spec }, at) => ({
      key,
      spec: own[at] ?? spec,
      isExternal: false,
    })),
    ...[...project.external]
      .map(([key, name]) => ({ key, spec: { name: clusterNameOf(name) }, isExternal: true }))
      .filter(({ spec }) => found(spec.name) && own.every(({ name }) => name !== spec.name)),
  ].map((place): Place => ({ ...place, records: found(place.spec.name)?.records ?? [] }));
  const merged = places.map((place) => ({ ...place, ...merge(project, place) }));
  const notes = merged.flatMap((one) => one.notes);
  const isChanging = merged.some(({ changed }) => changed !== null);
  if (isChanging && isLimited) {
    notes.push(
      "Wildcard aliases have no effect, because a limited operator cannot add DNS records.",
    );
    return { specs: [...own], notes };
  }
  if (isChanging && ((await agent.cluster()).level ?? 0) < Level.tenants) {
    notes.push("Wildcard aliases have no effect until all managers run version 0.8.0.");
    return { specs: [...own], notes };
  }
  const specs = merged.flatMap(({ spec, changed, isExternal }) =>
    changed !== null ? { ...spec, records: changed } : isExternal ? [] : spec
  );
  return { specs, notes };
}

/** `changed` has all records of the network, or is null if they stay as they are. */
function merge(
  project: ComposeProject,
  { key, spec, isExternal, records }: Place,
): { readonly changed: readonly DnsRecord[] | null; readonly notes: readonly string[] } {
  const { aliases, notes: ofFile } = project.wildcardsOn(key);
  const notes = [...ofFile];
  const removal = (name: string): string => `agent record rm ${spec.name} ${shellWord(name)}`;
  const byName = new Map(records.map((record) => [record.name, record]));
  let isChanged = false;
  for (const { name, service, qualifiedService } of aliases) {
    const target = isExternal ? qualifiedService : service;
    const present = byName.get(name)?.to.join(", ");
    if (present === target) continue;
    if (isExternal && present !== undefined) {
      notes.push(
        `The alias ${name} of ${service} has no effect, because that record of the external ` +
          `network ${spec.name} points to ${present}. To replace it, first run: ${removal(name)}`,
      );
      continue;
    }
    byName.set(name, { name, to: [target] });
    isChanged = true;
  }
  const isOfProject = (target: string): boolean =>
    project.services.some(({ name }) => target === (isExternal ? `${project.name}_${name}` : name));
  for (const { name, to: [target = ""] } of records) {
    if (!isWildcard(name) || !isOfProject(target) || aliases.some((one) => one.name === name)) {
      continue;
    }
    notes.push(
      `${spec.name} keeps the record ${name}, which is not in the file. To remove it, run: ${
        removal(name)
      }`,
    );
  }
  return { changed: isChanged ? [...byName.values()] : null, notes };
}
