/**
 * The CNI protocol: SPEC.md and CONVENTIONS.md of containernetworking/cni, version 1.1.0. `VERSION` does not
 * arrive here: the script of `files.ts` answers it.
 *
 * @module
 */
import { isObject, messageOf, protectiveOptions } from "../../base/mod.ts";
import { formatAddresses } from "./addresses.ts";
import {
  connect,
  DEFAULT_WAIT_SECONDS,
  detachAll,
  disconnect,
  findInterface,
  findNetwork,
  parsePort,
  type WantedInterface,
} from "./container.ts";
import { ERROR_CODES, PluginError } from "./errors.ts";
import { Fields } from "./fields.ts";
import { clearRestartPolicy, nomadSandboxOf } from "./nomad_sandbox.ts";
import type { PluginCall, PluginHost, PluginReply } from "./ports.ts";
import { qualifiedAliases } from "./scheduler_names.ts";

export const NEWEST_VERSION = "1.1.0";
/** Their order as texts is their order in time. */
export const VERSIONS: readonly string[] = ["0.3.0", "0.3.1", "0.4.0", "1.0.0", NEWEST_VERSION];

/** Maximum number of name servers that glibc, musl and Go read from `resolv.conf`. */
const MAXNS = 3;

interface CniCall {
  readonly cniVersion: string;
  readonly config: Fields;
  readonly env: PluginCall["env"];
  readonly host: PluginHost;
}

const VARIABLES = {
  CNI_CONTAINERID: /^[a-z0-9][\w.-]*$/i,
  CNI_IFNAME: /^(?!\.{1,2}$)[^/:\s]{1,15}$/,
  CNI_NETNS: /^\//,
};

interface CniCommand {
  /** The first version that has it. */
  readonly since: string;
  readonly needs: readonly (keyof typeof VARIABLES)[];
  run(call: CniCall): Promise<object | void>;
}

const COMMANDS = new Map<string, CniCommand>([
  ["ADD", { since: "0.3.0", needs: ["CNI_CONTAINERID", "CNI_IFNAME", "CNI_NETNS"], run: add }],
  ["DEL", { since: "0.3.0", needs: ["CNI_CONTAINERID", "CNI_IFNAME"], run: del }],
  ["CHECK", { since: "0.4.0", needs: ["CNI_CONTAINERID", "CNI_IFNAME", "CNI_NETNS"], run: check }],
  ["STATUS", { since: "1.1.0", needs: [], run: status }],
  ["GC", { since: "1.1.0", needs: [], run: collectGarbage }],
]);

/** Answers one call. */
export async function answerCni(
  { env, input }: PluginCall,
  host: PluginHost,
): Promise<PluginReply> {
  let cniVersion = NEWEST_VERSION;
  try {
    const config = Fields.parse(input);
    cniVersion = config.text("cniVersion");
    const output = await findCommand(env, cniVersion).run({ cniVersion, config, env, host });
    return { exitCode: 0, output: output ?? null };
  } catch (error) {
    const ofAgent = host.isTransient(error) ? "try-again" : "refused";
    const code = ERROR_CODES[error instanceof PluginError ? error.code : ofAgent];
    return { exitCode: 1, output: { cniVersion, code, msg: messageOf(error) } };
  }
}

function findCommand(env: PluginCall["env"], cniVersion: string): CniCommand {
  const command = COMMANDS.get(env.CNI_COMMAND ?? "");
  const invalid = command?.needs.filter((name) => !VARIABLES[name].test(env[name] ?? "")) ??
    ["CNI_COMMAND"];
  if (command === undefined || invalid.length > 0) {
    throw new PluginError("invalid-variable", `Missing or invalid: ${invalid.join(", ")}`);
  }
  const versions = VERSIONS.filter((version) => version >= command.since);
  if (versions.includes(cniVersion)) return command;
  throw new PluginError(
    "incompatible-version",
    `${env.CNI_COMMAND} does not work with cniVersion ${cniVersion}. Use ${versions.join(" or ")}`,
  );
}

const prefixOf = (config: Fields) => `cni/${config.text("name")}/`;
const keyOf = ({ config, env }: CniCall) =>
  `${prefixOf(config)}${env.CNI_CONTAINERID}/${env.CNI_IFNAME}`;
const networkOf = (config: Fields) => config.optionalText("network") ?? config.text("name");
const waitSecondsOf = (config: Fields) => config.number("waitSeconds", DEFAULT_WAIT_SECONDS);

async function add(call: CniCall): Promise<object> {
  const { cniVersion, config, env, host } = call;
  // Read first, so that an error in it leaves no attachment.
  const previous = config.object("prevResult");
  const interfaces = previous.objects("interfaces").map(({ all }) => all);
  const ips = previous.objects("ips").map(({ all }) => all);
  const dns = previous.object("dns");
  const [nameservers, options] = [dns.texts("nameservers"), dns.texts("options")];
  const search = dns.texts("search");
  const made = await connect(host, parseWanted(call));
  const sandbox = nomadSandboxOf(env);
  // The allocation works now, so a dockerd with a different socket must not keep it from starting.
  if (sandbox !== null) {
    await clearRestartPolicy(sandbox).catch((error) =>
      host.warn(`${sandbox} will have no network after a restart of Docker: ${messageOf(error)}`)
    );
  }
  const servers = [...new Set([...made.dns.nameservers, ...nameservers])];
  const domains = made.dns.search ?? [];
  return {
    ...previous.all,
    cniVersion,
    interfaces: [...interfaces, {
      name: env.CNI_IFNAME,
      mac: made.mac,
      sandbox: env.CNI_NETNS,
      ...(cniVersion >= "1.1.0" ? { mtu: made.mtuBytes } : {}),
    }],
    ips: [
      ...ips,
      ...formatAddresses(made).map((address) => ({
        address,
        interface: interfaces.length,
        ...(cniVersion < "1.0.0" ? { version: address.includes(":") ? "6" : "4" } : {}),
      })),
    ],
    dns: {
      ...dns.all,
      nameservers: isPodman(env) ? fillServerLines(servers) : servers,
      // Podman appends the host's domains itself.
      search: [...new Set([...(isPodman(env) ? domains.slice(0, 1) : domains), ...search])],
      options: [...new Set([...made.dns.options, ...options])],
    },
  };
}

/** Podman names a container as Kubernetes names a pod, but has no namespaces of pods. */
function isPodman({ CNI_ARGS = "", CNI_NETNS = "" }: PluginCall["env"]): boolean {
  return /\bK8S_POD_NAME=/.test(CNI_ARGS) && !/\bK8S_POD_NAMESPACE=/.test(CNI_ARGS) &&
    /\/netns-[^/]+$/.test(CNI_NETNS);
}

/**
 * Podman appends the host's name servers to ours. musl asks all at once and takes the first reply, which is often the
 * host's "no such name". C libraries read only three servers, so ours are repeated until they fill these lines.
 */
function fillServerLines(servers: readonly string[]): readonly string[] {
  return [...servers, ...servers, ...servers].slice(0, Math.max(MAXNS, servers.length));
}

function parseWanted(call: CniCall): WantedInterface {
  const { config, env } = call;
  if (config.object("ipam").optionalText("type") !== undefined) {
    throw new PluginError(
      "unsupported-field",
      `The cluster assigns addresses. Remove "ipam": ${JSON.stringify(config.all.ipam)}`,
    );
  }
  const pairs = (env.CNI_ARGS ?? "").matchAll(/([^;=]+)=([^;]+)/g);
  const args = new Map(pairs.map(([, key, value]) => [key, value]));
  const runtime = config.object("runtimeConfig");
  const ips = [...runtime.texts("ips"), ...config.object("args").object("cni").texts("ips")];
  // Podman passes a list for each network.
  const aliases = isObject(runtime.all.aliases)
    ? runtime.object("aliases").texts(config.text("name"))
    : runtime.texts("aliases");
  // Several containers can have these, so they are aliases.
  const shared = ["NOMAD_GROUP_NAME", "NERDCTL_CNI_DHCP_HOSTNAME"].flatMap((key) =>
    args.get(key) ?? []
  );
  return {
    key: keyOf(call),
    netns: env.CNI_NETNS ?? "",
    network: networkOf(config),
    interface: env.CNI_IFNAME ?? "",
    ips: ips.length > 0 ? ips : args.get("IP")?.split(",") ?? [],
    mac: runtime.optionalText("mac") ?? args.get("MAC"),
    name: args.get("K8S_POD_NAME"),
    aliases: [...aliases, ...shared],
    optionalAliases: qualifiedAliases(args),
    // The same name can be in several namespaces.
    isNameOptional: args.has("K8S_POD_NAMESPACE"),
    publish: runtime.objects("portMappings").map(parseMapping),
    protections: [
      config.all,
      ...["ipam", "args", "options", "capabilities"].map((key) => config.all[key]),
      config.object("args").all.cni,
      Object.fromEntries(args),
    ].flatMap(protectiveOptions),
    isSandboxed: config.flag("sandboxed"),
    waitSeconds: waitSecondsOf(config),
  };
}

function parseMapping(mapping: Fields): WantedInterface["publish"][number] {
  // containerd's library writes `HostPort`. Plugins in Go do not notice, because Go ignores the case of keys.
  const key = (name: string) =>
    Object.keys(mapping.all).find((one) => one.toLowerCase() === name.toLowerCase()) ?? name;
  return parsePort(
    mapping.optionalText(key("protocol")) ?? "tcp",
    mapping.optionalText(key("hostIP")),
    {
      hostPort: mapping.number(key("hostPort")),
      port: mapping.number(key("containerPort")),
    },
  );
}

function del(call: CniCall): Promise<void> {
  return disconnect(call.host, keyOf(call));
}

/** Compares `prevResult` with the attachment. The agent keeps the kernel as the attachment says. */
async function check(call: CniCall): Promise<void> {
  const { config, env, host } = call;
  if (!config.has("prevResult")) {
    throw new PluginError("invalid-configuration", "CHECK needs prevResult");
  }
  // Nomad checks when it starts, which may be before the agent does. It ends an allocation whose check fails.
  const found = await findInterface(host, keyOf(call), waitSecondsOf(config));
  if (found === undefined || found.interface === null) {
    throw new PluginError(
      "check-failed",
      `The container has no interface ${env.CNI_IFNAME} on ${
        networkOf(config)
      }. Restart the container`,
    );
  }
  const previous = config.object("prevResult");
  const index = previous.objects("interfaces")
    .findIndex(({ all }) => all.name === found.interface && all.sandbox === env.CNI_NETNS);
  // Not the IPv6 address, which the network may have got after `ADD`.
  const [address] = formatAddresses(found);
  if (
    !previous.objects("ips").some(({ all }) => all.interface === index && all.address === address)
  ) {
    throw new PluginError(
      "check-failed",
      `${found.interface} has the address ${address}, which prevResult does not list for it`,
    );
  }
}

async function status({ config, host: { agent } }: CniCall): Promise<void> {
  const network = networkOf(config);
  const failAs = (code: PluginError["code"]) => (error: unknown) => {
    throw new PluginError(code, messageOf(error), { cause: error });
  };
  // Without the agent, running containers have no name server.
  const { connected, encryption, aloneSince, spares = [] } = await agent.status().catch(
    failAs("limited-connectivity"),
  );
  if (aloneSince !== undefined && spares.some((one) => one.network === network && one.free > 0)) {
    return;
  }
  if (!connected) {
    throw new PluginError("not-available", "The agent cannot reach a leader. See `agent status`");
  }
  const { encrypted } = await findNetwork(agent, network).catch(failAs("not-available"));
  if (encrypted && encryption !== "ok") throw new PluginError("not-available", encryption);
}

function collectGarbage({ config, host }: CniCall): Promise<void> {
  const list = "cni.dev/valid-attachments";
  // Null is Go's empty list. A missing list must not detach all containers.
  if (!(list in config.all)) throw new PluginError("invalid-configuration", `GC needs ${list}`);
  const prefix = prefixOf(config);
  const valid = new Set(
    config.objects(list).map((one) => `${prefix}${one.text("containerID")}/${one.text("ifname")}`),
  );
  return detachAll(host.agent, (key) => key.startsWith(prefix) && !valid.has(key));
}
