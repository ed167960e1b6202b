import settings from "../../deno.json" with { type: "json" };

/** Version of this program. */
export const AGENT_VERSION: string = settings.version;

/**
 * The commit that this program was built from; undefined when it runs from its source. A function, because the entry
 * of the built program sets the value after it has loaded this module.
 */
export function agentCommit(): string | undefined {
  return Reflect.get(globalThis, "AGENT_BUILD")?.commit;
}
