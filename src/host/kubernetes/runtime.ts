/**
 * What the files of the container runtime and of kubelet say.
 *
 * @module
 */
import { isThere } from "../files/mod.ts";

/** kubelet makes it at its first start. */
export const KUBELET_DIRECTORY = "/var/lib/kubelet";

/** Whether kubelet has ever run here. */
export function hasKubelet(): boolean {
  return isThere(KUBELET_DIRECTORY);
}

/** The name of the configuration that a runtime takes for its pods: the first by name. Null: there is none. */
export function firstConfiguration(directory: string): string | null {
  if (!isThere(directory)) return null;
  return [...Deno.readDirSync(directory)]
    .filter(({ name, isDirectory }) => !isDirectory && /\.(conf|conflist|json)$/.test(name))
    .map(({ name }) => name).sort()[0] ?? null;
}
