/**
 * Reads the four files in which 0.9.0 kept what is now the record. The agent does not update them. It leaves them in place
 * while they name a container that exists, so that 0.9.0 still finds them after a fallback.
 */
import * as z from "zod";
import { jsonDigest } from "../../../base/mod.ts";
import { JsonFile } from "../../files/mod.ts";
import type { NodeFiles } from "../../mod.ts";
import { endpointSettings } from "../engine/objects.ts";
import type { RecordedContainer, WantedNetwork } from "./entries.ts";

/** Their names in the state directory. */
export const LEGACY_FILES = [
  "docker-networks",
  "docker-starts",
  "docker-rejoined",
  "docker-restarting",
] as const;

const text = z.string();
const legacy = z.tuple([
  z.record(text, z.record(text, z.array(text).nullable())).catch({}),
  z.record(text, z.object({ networks: z.array(text), failure: text.optional() })).catch({}),
  z.array(z.object({ id: text, network: text, settings: endpointSettings })).nullable().catch(null),
  z.array(z.object({ networkId: text, name: text, isShared: z.boolean() })).catch([]),
]);

/** What the files say. */
export interface LegacyRecord {
  /** Changes whenever 0.9.0 has changed a file. */
  readonly digest: string;
  /** By ID. `docker-restarting` has only names, so its entries are under those, and last until dockerd answers. */
  readonly containers: ReadonlyMap<string, RecordedContainer>;
  readonly isRejoining: boolean;
}

/** Null: there is no such file. A damaged one counts as empty. */
export function readLegacyFiles(files: NodeFiles): LegacyRecord | null {
  const contents = LEGACY_FILES.map((name) => new JsonFile<never>(files, name).tryRead((it) => it));
  if (contents.every((content) => content === null)) return null;
  const [declared, starts, rejoined, restarting] = legacy.parse(contents);
  const containers = new Map<string, RecordedContainer>();
  const add = (id: string, network: WantedNetwork, more: Partial<RecordedContainer> = {}): void => {
    const known = containers.get(id)?.networks ?? [];
    const same = known.find(({ name }) => name === network.name);
    const networks = [...known.filter((one) => one !== same), { ...same, ...network }];
    containers.set(id, { name: id, isShared: false, startsAtBoot: false, ...more, networks });
  };
  for (const [id, networks] of Object.entries(declared)) {
    for (const [name, aliases] of Object.entries(networks)) {
      add(id, { name, aliases, isDeclared: true });
    }
  }
  for (const [id, { networks, failure }] of Object.entries(starts)) {
    for (const name of networks) add(id, { name, droppedBy: failure });
  }
  for (const { id, network, settings } of rejoined ?? []) {
    add(id, { name: network, reconnection: { settings, isDisconnected: true } });
  }
  for (const { networkId, name, isShared } of restarting) {
    add(name, { name: networkId, networkId }, { isShared, startsAtBoot: true });
  }
  return { digest: jsonDigest(contents), containers, isRejoining: rejoined !== null };
}
