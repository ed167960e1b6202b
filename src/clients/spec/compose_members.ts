/** Finds the services of a Compose file that form a cluster, and whose health checks may need each other. Pure. */
import { isObject } from "../../base/mod.ts";
import { memberStemOf } from "../../protocol/mod.ts";
import type { ComposeFile, FileService } from "./compose_shapes.ts";

/** A service with a health check. */
interface Checked {
  readonly name: string;
  readonly hasVolumes: boolean;
  /** The words of its command and environment, among which are the hostnames of its peers. */
  readonly words: ReadonlySet<string>;
}

/**
 * The services that have a health check and a peer with the same image, and that their peers call by the service's name.
 * Peers name each other, or have numbered names and volumes. Those that use `tasks.NAME` need no virtual IP.
 */
export function checkedMembersOf({ services }: ComposeFile): readonly string[] {
  const checked = Object.entries(services ?? {}).flatMap(([name, one]) =>
    one !== null && hasHealthCheck(one) ? [{ name: name.toLowerCase(), one }] : []
  );
  const byImage = Map.groupBy(checked, ({ one }) => JSON.stringify(one.image ?? one.build));
  return [...byImage.values()].flatMap((some) => {
    const all = some.map(({ name, one }): Checked => ({
      name,
      hasVolumes: Array.isArray(one.volumes) && one.volumes.length > 0,
      words: wordsOf([one.entrypoint, one.command, one.environment]),
    }));
    return all.filter((one) => all.some((other) => other !== one && dependsOn(other, one)))
      .map(({ name }) => name);
  });
}

function dependsOn(caller: Checked, called: Checked): boolean {
  if (caller.words.has(`tasks.${called.name}`)) return false;
  if (caller.words.has(called.name) && called.words.has(caller.name)) return true;
  return caller.hasVolumes && called.hasVolumes &&
    memberStemOf(caller.name) === memberStemOf(called.name);
}

function hasHealthCheck({ healthcheck }: FileService): boolean {
  return isObject(healthcheck) && `${healthcheck.disable}` !== "true" &&
    `${healthcheck.test}` !== "NONE";
}

function wordsOf(value: unknown): ReadonlySet<string> {
  const text = JSON.stringify(value).replaceAll(/\\./g, " ");
  return new Set(text.toLowerCase().match(/[\w.-]+/g));
}
