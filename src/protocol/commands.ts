/** Commands that hosts, the leader and clients offer to people. */
import type { OpenPorts } from "../model/mod.ts";
import { shellWord } from "./rules.ts";

/** As `--open` takes it. */
export function formatOpenPorts({ protocol, first, last }: OpenPorts): string {
  return `${first}${last === first ? "" : `-${last}`}${protocol === "udp" ? "/udp" : ""}`;
}

/** The options of `agent host attach` after which a host has exactly these ports open. */
export function formatOpenOptions(ports: readonly OpenPorts[]): string {
  return ports.map((one) => `--open ${formatOpenPorts(one)}`).join(" ");
}

/** The command that traces a connection. */
export function formatTraceCommand(
  from: string,
  to: string,
  { protocol, port }: { readonly protocol: string; readonly port: number | null },
): string {
  const service = protocol === "icmp" ? "" : ` ${port}${protocol === "udp" ? "/udp" : ""}`;
  return `agent trace ${shellWord(from)} ${shellWord(to)}${service}`;
}
