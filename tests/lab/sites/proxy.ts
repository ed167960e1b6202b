// uses: tinyproxy
/**
 * A company's network, whose only way out is Debian's tinyproxy on its router.
 *
 * @module
 */
import { unpackedTree } from "../cluster/programs.ts";
import { waitFor } from "../cluster/wait.ts";
import { nameServerScript } from "../hosts.ts";
import { NAME_SERVER } from "./internet.ts";
import type { Site } from "./site.ts";

export const PROXY_USER = "staff";
export const PROXY_PASSWORD = "open-sesame";

/** Lets the router forward nothing, not even DNS. The proxy wants a password, and connects only to port 443. */
export async function closeBehindProxy(
  { router, gateway }: Site,
): Promise<AsyncDisposable & { readonly address: string }> {
  const program = await unpackedTree("--program", "tinyproxy-bin", "usr/bin/tinyproxy");
  const settings = [`Listen ${gateway}`, "Port 3128", "ConnectPort 443", "Timeout 600"];
  const text = [...settings, "MaxClients 50", `BasicAuth ${PROXY_USER} ${PROXY_PASSWORD}`, ""];
  await Deno.writeTextFile(router.path("/run/tinyproxy.conf"), text.join("\n"));
  await router.exec(
    "nft",
    "table inet closed { chain out { type filter hook forward priority -1; drop; }; }",
  );
  await router.exec("nft", "insert rule ip router input ct state established accept");
  await router.exec("sh", "-ec", nameServerScript(NAME_SERVER));
  const proxy = router.spawn([program, "-d", "-c", "/run/tinyproxy.conf"], { output: "null" });
  await waitFor("the proxy", () => router.exec("sh", "-c", "ss -Hltn | grep :3128"));
  return {
    address: `${gateway}:3128`,
    [Symbol.asyncDispose]: async () => {
      await proxy.kill("SIGKILL");
      await proxy.status;
    },
  };
}
