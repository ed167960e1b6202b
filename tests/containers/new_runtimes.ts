// uses: new-runtimes
/** Import this first. Debian 12 has only Compose 1, so the hosts get the runtimes of sid, unless `--release` names others. */
if (!Deno.env.has("AGENT_LAB_RELEASE")) Deno.env.set("AGENT_LAB_RELEASE", "sid");
