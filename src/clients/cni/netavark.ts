/**
 * The protocol of netavark's plugins: plugin-API.md of containers/netavark, version 1.0.0.
 *
 * @module
 */
import { messageOf, type ProtectiveOption, protectiveOptions } from "../../base/mod.ts";
import type { PublishRequest } from "../../model/mod.ts";
import { formatAddresses } from "./addresses.ts";
import {
  connect,
  DEFAULT_WAIT_SECONDS,
  disconnect,
  findNetwork,
  parsePort,
  requireProtections,
  type WantedInterface,
} from "./container.ts";
import { PluginError } from "./errors.ts";
import { Fields } from "./fields.ts";
import type { PluginCall, PluginHost, PluginReply } from "./ports.ts";

/** What `podman network create --opt` may name. */
const OPTIONS = ["network", "sandboxed", "wait_seconds"];

/** Answers one call. */
export async function answerNetavark(call: PluginCall, host: PluginHost): Promise<PluginReply> {
  try {
    return { exitCode: 0, output: await run(call, host) };
  } catch (error) {
    return { exitCode: 1, output: { error: messageOf(error) } };
  }
}

async function run(
  { args: [command, netns = ""], input }: PluginCall,
  host: PluginHost,
): Promise<object | null> {
  switch (command) {
    case "info":
      return { version: host.version, api_version: "1.0.0" };
    case "create":
      return await create(Fields.parse(input), host);
    case "setup":
      return await setUp(Fields.parse(input), netns, host);
    case "teardown":
      await disconnect(host, keyOf(Fields.parse(input)));
      return null;
    default:
      return refuse(`"${command}" is not one of info, create, setup, teardown`);
  }
}

function refuse(message: string): never {
  throw new PluginError("invalid-configuration", message);
}

function keyOf(request: Fields): string {
  const name = request.object("network_options").text("interface_name");
  return `netavark/${request.object("network").text("name")}/${
    request.text("container_id")
  }/${name}`;
}

function parseOptions(
  config: Fields,
): Pick<WantedInterface, "network" | "isSandboxed" | "waitSeconds"> {
  const options = config.object("options");
  const unknown = Object.keys(options.all).find((key) => !OPTIONS.includes(key));
  if (unknown !== undefined) {
    refuse(`There is no option "${unknown}". The options are ${OPTIONS.join(", ")}`);
  }
  return {
    network: options.optionalText("network") ?? config.text("name"),
    isSandboxed: options.flag("sandboxed"),
    waitSeconds: options.number("wait_seconds", DEFAULT_WAIT_SECONDS),
  };
}

/** Checked at each start too: the cluster's network may have been replaced by one of the same name. */
function protectionsOf({ all }: Fields): ProtectiveOption[] {
  return [all, all.ipam_options].flatMap(protectiveOptions);
}

/** Completes Podman's description of a network, and refuses what the cluster's network is not. */
async function create(config: Fields, { agent }: PluginHost): Promise<object> {
  const { name, subnet, subnet6, internal } = await findNetwork(
    agent,
    parseOptions(config).network,
  );
  const subnets = subnet6 === undefined ? [subnet] : [subnet, subnet6];
  const isDifferent = (one: Fields) =>
    !subnets.includes(one.text("subnet")) || one.has("gateway") || one.has("lease_range");
  const contradictions = {
    "--internal": config.all.internal === true && !internal,
    "--ipv6": config.all.ipv6_enabled === true && subnet6 === undefined,
    "--subnet": config.objects("subnets").some(isDifferent),
    "--route": config.objects("routes").length > 0,
    "--dns": config.texts("network_dns_servers").length > 0,
    "--ipam-driver": (config.object("ipam_options").optionalText("driver") ?? "none") !== "none",
  };
  for (const [option, isGiven] of Object.entries(contradictions)) {
    if (isGiven) refuse(`${option} cannot change the cluster's network ${name}. Omit the option`);
  }
  await requireProtections(agent, name, protectionsOf(config));
  // With the driver `none`, Podman allocates no addresses from the subnet.
  return {
    ...config.all,
    subnets: subnets.map((subnet) => ({ subnet })),
    ...(subnet6 !== undefined && { ipv6_enabled: true }),
    internal,
    ipam_options: { driver: "none" },
  };
}

async function setUp(request: Fields, netns: string, host: PluginHost): Promise<object> {
  const options = request.object("network_options");
  const name = options.text("interface_name");
  const { dns, ...made } = await connect(host, {
    ...parseOptions(request.object("network")),
    protections: protectionsOf(request.object("network")),
    key: keyOf(request),
    netns,
    interface: name,
    ips: options.texts("static_ips"),
    mac: options.optionalText("static_mac"),
    name: request.optionalText("container_name"),
    aliases: options.texts("aliases"),
    publish: request.objects("port_mappings").flatMap(parseMapping),
  });
  const subnets = formatAddresses(made).map((ipnet) => ({ ipnet }));
  return {
    interfaces: { [name]: { mac_address: made.mac, subnets } },
    dns_server_ips: dns.nameservers,
    dns_search_domains: dns.search ?? [],
  };
}

/** One mapping can have a range of ports, and several protocols: `tcp,udp`. */
function parseMapping(mapping: Fields): PublishRequest[] {
  return mapping.text("protocol").split(",").flatMap((protocol) =>
    Array.from(
      { length: mapping.number("range", 1) || 1 },
      (_, offset) =>
        parsePort(protocol, mapping.optionalText("host_ip"), {
          hostPort: mapping.number("host_port") + offset,
          port: mapping.number("container_port") + offset,
        }),
    )
  );
}
