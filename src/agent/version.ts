import settings from "../../deno.json" with { type: "json" };

/** Version of this program. */
export const AGENT_VERSION: string = settings.version;

/** The commit that this program was built from; undefined when it runs from its source. */
export const AGENT_COMMIT: string | undefined = Reflect.get(globalThis, "AGENT_BUILD")?.commit;
