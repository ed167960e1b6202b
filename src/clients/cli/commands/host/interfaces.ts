import type { HostInterface, OpenPorts } from "../../../../model/mod.ts";
import { formatOpenPorts } from "../../../../protocol/mod.ts";
import { MAX_OPEN_PORT_RANGES } from "../../../../protocol/mod.ts";
import { AgentClient } from "../../api/client.ts";
import {
  argument,
  command,
  flag,
  group,
  map,
  option,
  repeatedOption,
  severalArguments,
  type Value,
} from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, reference, text } from "../../options.ts";
import { note, print } from "../../print.ts";
import { removeEach } from "../../remove.ts";
import { formatTable } from "../../table.ts";

const FORM = "PORT[-PORT][/udp]";

/** What people may write instead, and why it has no meaning here. */
const OTHER_FORMS: readonly (readonly [RegExp, string])[] = [
  [/,/, "repeat --open for each port or range"],
  [/:/, "--open takes a port on the host itself, without an address or a target port"],
  [/\/(?!(tcp|udp)$)/i, "only tcp and udp can be opened"],
];

/** `5432`, `8000-8010`, `53/udp`. */
export const openPorts: Value<OpenPorts> = {
  metavar: FORM,
  read: (text) => {
    const [, from, to = from, protocol = "tcp"] =
      /^([0-9]{1,5})(?:-([0-9]{1,5}))?(?:\/(tcp|udp))?$/i.exec(text) ?? [];
    const [first, last] = [Number(from), Number(to)];
    if (first >= 1 && first <= last && last <= 65_535) {
      return { protocol: protocol.toLowerCase() === "udp" ? "udp" : "tcp", first, last };
    }
    const [, why = "ports must be from 1 to 65535, and a range must start with the lower port"] =
      OTHER_FORMS.find(([form]) => form.test(text)) ?? [];
    throw new SyntaxError(`"${text}" is not ${FORM}, such as 5432; ${why}`);
  },
};

const attach = command("attach", {
  brief: "Attach this host to a network.",
  description:
    "Gives this host an interface, an address and a name on the network, which persist " +
    "across reboots. Every user on the host can then reach the network. Workloads can reach " +
    "only the host ports listed with --open. Each run replaces the previous list of ports.",
  examples: ["agent host attach shop", "agent host attach shop --open 5432 --open 8125/udp"],
  parameters: {
    ...client,
    network: argument(reference("NETWORK"), "Network name or ID."),
    name: option("--name", text("NAME"), "Name of this host on NETWORK (default: its hostname)."),
    ip: option(
      "--ip",
      text("ADDRESS"),
      "Address of this host on NETWORK (default: a free address).",
    ),
    open: map(
      repeatedOption(
        "--open",
        openPorts,
        "Open a host port or port range to NETWORK.",
      ),
      (all) => {
        if (all.length <= MAX_OPEN_PORT_RANGES) return all;
        throw new SyntaxError(
          `at most ${MAX_OPEN_PORT_RANGES} are allowed; combine ports into ranges such as 8000-8010`,
        );
      },
    ),
    force: flag(
      "--force",
      "Continue even if the network's routes replace this host's current path to addresses " +
        "that it uses.",
    ),
  },
  run: async (ports, { runDir, format, network, name, ip, open, force }) => {
    const request = { name, ip, openPorts: open, ...(force && { force }) };
    const made = await new AgentClient(runDir).attachHost(network, request);
    print(ports, format, made, () => formatInterfaces([made]));
    if (format === "text" && made.names !== "ok") note(ports, made.names);
    return EXIT_CODES.ok;
  },
});

const detach = command("detach", {
  brief: "Detach this host from networks.",
  examples: ["agent host detach shop"],
  parameters: {
    ...client,
    networks: severalArguments(reference("NETWORK"), "Network names or IDs."),
  },
  run: (ports, { runDir, format, networks }) => {
    const agent = new AgentClient(runDir);
    return removeEach(ports, format, networks, (network) => agent.detachHost(network));
  },
});

const list = command("ls", {
  brief: "List this host's network attachments. To list hosts, use `agent node ls`.",
  examples: ["agent host ls"],
  parameters: client,
  run: async (ports, { runDir, format }) => {
    const items = await new AgentClient(runDir).hostInterfaces();
    print(ports, format, { items }, () => formatInterfaces(items));
    if (format === "json") return EXIT_CODES.ok;
    if (items.length === 0) {
      note(
        ports,
        "This host is not attached to any network. To list the cluster's hosts, run `agent node ls`.",
      );
    }
    for (const { names } of items) if (names !== "ok") note(ports, names);
    return EXIT_CODES.ok;
  },
});

/** `agent host …` */
export const host = group("host", {
  brief: "Connect this host itself to networks.",
  examples: ["agent host attach shop --open 5432"],
  commands: [attach, detach, list],
});

/** A table with a row for each interface. */
export function formatInterfaces(interfaces: readonly HostInterface[]): string {
  return formatTable(
    ["NETWORK", "NAME", "ADDRESS", "INTERFACE", "STATE", "OPEN PORTS"],
    interfaces.map((one) => [
      one.networkName,
      one.name ?? "-",
      `${one.ip}/${one.prefixLength}${one.ip6 === undefined ? "" : ` ${one.ip6}/64`}`,
      one.interface,
      one.isUp ? "up" : "missing",
      one.openPorts.map(formatOpenPorts).join(" ") || "none",
    ]),
  );
}
