import { connect } from "node:net";
import { RESOLV_CONF, type Watcher } from "../../lib/sys/mod.ts";
import { DNS_PORT } from "../../protocol/mod.ts";
import { askByTcp, askByUdp, askByUdp6 } from "./ask_server.ts";
import type { HostResolver } from "./server/name_server.ts";
import { ndotsOf, parseResolvConf, type ResolverSettings } from "./server/resolver_settings.ts";

/** The run directory of systemd-resolved. */
export const RESOLVED_DIRECTORY = "/run/systemd/resolve";
/** The addresses at which it listens. */
export const RESOLVED_STUBS: readonly string[] = ["127.0.0.53", "127.0.0.54"];

/** Kept for one turn of the event loop, which can have hundreds of questions. */
let settings: ResolverSettings | null = null;

/** What the host's `resolv.conf` says now. DHCP and VPNs change it. */
export function readResolverSettings(): ResolverSettings {
  if (settings !== null) return settings;
  let text = "";
  try {
    text = Deno.readTextFileSync(RESOLV_CONF);
  } catch {
    // The C library has the same defaults without a file.
  }
  queueMicrotask(() => settings = null);
  return settings = parseResolvConf(text, Deno.hostname());
}

/** resolved lists the servers of its default route in a file of the same format (systemd-resolved.service(8)). */
function readUplinkServers(): readonly string[] {
  try {
    const text = Deno.readTextFileSync(`${RESOLVED_DIRECTORY}/resolv.conf`);
    // Without such a line, the parser gives the C library's default.
    if (!/^nameserver /m.test(text)) return [];
    return parseResolvConf(text, "").servers.filter((one) => !RESOLVED_STUBS.includes(one));
  } catch {
    return [];
  }
}

/** The name servers that the host depends on, including those behind systemd-resolved. */
export function readNameServers(): readonly string[] {
  return [...readResolverSettings().servers, ...readUplinkServers()];
}

/** The name servers of the host's `resolv.conf`, asked from the host's own network. `watcher` reports datagrams. */
export function hostResolver(watcher: Watcher): HostResolver {
  return {
    servers: () => readResolverSettings().servers,
    searchDomains: () => readResolverSettings().search,
    ndots: () => ndotsOf(readResolverSettings()),
    uplinkServers: readUplinkServers,
    ask: (question) => {
      const { server, transport } = question;
      if (transport === "tcp") return askByTcp(connect({ host: server, port: DNS_PORT }), question);
      if (server.includes(":")) return askByUdp6(question);
      return askByUdp(watcher, { namespace: null, ip: "0.0.0.0", port: 0 }, question);
    },
  };
}
