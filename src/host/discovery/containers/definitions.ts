/** The routers, services and middlewares that a container's labels define. Traefik drops one that has two different definitions. Pure. */
import { jsonDigest } from "../../../base/mod.ts";
import type { ContainerMetadata } from "../../../model/mod.ts";
import { defaultServiceOf, findUsedPrefix } from "../../../protocol/mod.ts";

type Described = Pick<ContainerMetadata, "name" | "labels">;

/** Only the name is case-sensitive. */
const OPTION = /^traefik\.(http|tcp|udp)\.(routers|services|middlewares)\.([^.]+)\.(.+)$/i;
/** Traefik merges the servers of a service, so these options may differ. */
const OF_SERVER = "loadbalancer.server.";

const known = new WeakMap<Described, ReadonlyMap<string, string>>();

/** A digest of each definition, by `PROTOCOL.KIND.NAME`. */
export function definitionsOf(container: Described): ReadonlyMap<string, string> {
  return known.getOrInsertComputed(container, () => {
    const all = optionsOf(container);
    return new Map(
      all.entries().map(([key, options]) => {
        const [protocol, kind] = key.split(".");
        // A router that names no service gets its container's.
        if (kind === "routers") {
          const prefix = `${protocol}.services.`;
          const declared = all.keys().find((one) => one.startsWith(prefix))?.slice(prefix.length);
          options.getOrInsert("service", declared ?? defaultServiceOf(container));
        }
        return [key, jsonDigest(Object.fromEntries(options))];
      }),
    );
  });
}

function optionsOf({ labels }: Described): ReadonlyMap<string, Map<string, string>> {
  const all = new Map<string, Map<string, string>>();
  if (findUsedPrefix(labels, ["traefik"]) === undefined) return all;
  for (const [label, value] of Object.entries(labels)) {
    const [, protocol, kind, name, option] = OPTION.exec(label) ?? [];
    if (option === undefined) continue;
    const key = `${protocol}.${kind}.`.toLowerCase() + name;
    const options = all.getOrInsertComputed(key, () => new Map());
    if (!option.toLowerCase().startsWith(OF_SERVER)) options.set(option.toLowerCase(), value);
  }
  return all;
}
