import type { AttachmentNetworkRequest, AttachmentRequest } from "../../model/mod.ts";
import { argument, option, repeatedOption, type Results, type Value } from "./command.ts";
import { reference, text } from "./options.ts";
import { aliases, publish } from "./published_port.ts";

/** `NETWORK[,ip=ADDRESS][,interface=NAME]` */
const furtherNetwork: Value<AttachmentNetworkRequest> = {
  metavar: "NETWORK[,ip=…][,interface=…]",
  read: (text) => {
    const [first = "", ...rest] = text.split(",");
    const chosen: { ip?: string; interface?: string } = {};
    for (const part of rest) {
      const [, key, value] = /^(ip|interface)=(.+)$/.exec(part) ?? [];
      if (value === undefined) {
        throw new SyntaxError(`"${part}" is neither ip=ADDRESS nor interface=NAME`);
      }
      if (key === "ip") chosen.ip = value;
      else chosen.interface = value;
    }
    return { network: reference("NETWORK").read(first), ...chosen };
  },
};

/** The networks, names and ports of a workload. */
export const workloadOptions = {
  network: argument(reference("NETWORK"), "Network name or ID."),
  more: repeatedOption(
    "--network",
    furtherNetwork,
    "Attach to an additional network.",
  ),
  name: option("--name", text("NAME"), "Name of the workload on each network."),
  aliases,
  publish,
  ip: option(
    "--ip",
    text("ADDRESS"),
    "Address of the workload on NETWORK (default: a free address).",
  ),
  interface: option(
    "--interface",
    text("NAME"),
    "Name of the interface on NETWORK (default: the first free ethN).",
  ),
};

/** The request for a workload, without its namespace. */
export function requestOf(
  { network, more, ip, interface: interfaceName, ...rest }: Results<typeof workloadOptions>,
): AttachmentRequest {
  return { ...rest, networks: [{ network, ip, interface: interfaceName }, ...more] };
}
