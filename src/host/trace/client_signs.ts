/** What a workload's own programs show of their trouble, beside the probe. */
import { Cidr, decodeUtf8, IpAddress } from "../../base/mod.ts";
import type { ReadNetFile } from "./net_files.ts";

const PROXY = /^(?:https?|all)_proxy$/i;

/** The name of a proxy variable of one of these processes that applies to the target; null: none. No value leaves this file. */
export async function findProxyVariable(
  pids: readonly number[],
  target: string,
): Promise<string | null> {
  for (const pid of pids) {
    const environment = await Deno.readFile(`/proc/${pid}/environ`).then(decodeUtf8).catch(() =>
      ""
    );
    const found = proxyVariableIn(environment.split("\0"), target);
    if (found !== null) return found;
  }
  return null;
}

/** Programs read `no_proxy` differently. This goes by curl: a name covers its subdomains, and a prefix its addresses. Pure. */
export function proxyVariableIn(environment: readonly string[], target: string): string | null {
  const variables = environment.map((one) => /^(\w+)=(.+)$/s.exec(one) ?? []);
  const exempt = variables.filter(([, name]) => name?.toLowerCase() === "no_proxy")
    .flatMap(([, , value = ""]) => value.toLowerCase().split(/[\s,]+/));
  if (exempt.some((one) => covers(one, target))) return null;
  return variables.find(([, name = ""]) => PROXY.test(name))?.[1] ?? null;
}

function covers(entry: string, target: string): boolean {
  if (!entry.includes("/")) {
    const domain = entry.replace(/^\*?\./, "").replace(/^([^:]+):\d+$/, "$1");
    return entry === "*" || target === domain || target.endsWith(`.${domain}`);
  }
  try {
    return Cidr.parse(entry).contains(IpAddress.parse(target));
  } catch {
    return false;
  }
}

/** The IPv4 addresses to which a namespace has sent a SYN for this port without an answer, or for which it finds no neighbour. Pure. */
export function readUnanswered(read: ReadNetFile, port: number): readonly string[] {
  const hex = port.toString(16).toUpperCase().padStart(4, "0");
  // The state is SYN_SENT, and the SYN has been repeated.
  const waiting = new RegExp(`^ *\\d+: \\S+ (\\w{8}):${hex} 02 \\S+ \\S+ 0*[1-9A-F]`, "gm");
  return [
    ...(read("tcp") ?? "").matchAll(waiting)
      .map(([, word = ""]) => Uint8Array.fromHex(word).reverse().join(".")),
    ...(read("arp") ?? "").matchAll(/^([\d.]+) +\S+ +0x0 /gm).map(([, ip = ""]) => ip),
  ];
}
