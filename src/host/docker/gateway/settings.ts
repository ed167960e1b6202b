/**
 * The settings of Docker's network `docker_gwbridge`. dockerd creates it with three fixed options, and applies the host's
 * `default-network-opts` only to networks that are created through its API. So the agent creates it. Pure.
 */
import { shellQuote } from "../../../base/mod.ts";
import { DOCKER_GATEWAY } from "../../../protocol/mod.ts";
import type { DockerNetwork } from "../engine/objects.ts";
import type { PlanFault } from "../plan/faults.ts";

/** The option that names a network's bridge. */
export const NAME_OPTION = "com.docker.network.bridge.name";
/** `true` says that the network is meant to differ from the host's defaults. */
const OVERRIDE_LABEL = "agent.override-defaults";

/** The defaults that decide about exposure and packet size, each with the value that holds without it. */
const CHECKED_OPTIONS = {
  "com.docker.network.bridge.host_binding_ipv4": "0.0.0.0",
  "com.docker.network.driver.mtu": "1500",
};

/** As in `createGWNetwork` of libnetwork. */
const FIXED_OPTIONS = {
  [NAME_OPTION]: DOCKER_GATEWAY,
  "com.docker.network.bridge.enable_icc": "false",
  "com.docker.network.bridge.enable_ip_masquerade": "true",
};

/** The settings to try in turn. Another network may have taken the previous subnet, but the options must return even then. */
export function gatewaySettings(previous: DockerNetwork | undefined): readonly object[] {
  if (previous === undefined) {
    return [{ Driver: "bridge", EnableIPv6: false, Options: FIXED_OPTIONS }];
  }
  const { Driver, Internal, EnableIPv6, Labels, Options, IPAM } = previous;
  const settings = { Driver, Internal, EnableIPv6, Labels, Options };
  return [{ ...settings, IPAM }, settings];
}

/** Reports an existing network that is unsafe, or that contradicts the defaults. The agent never replaces one. */
export function findGatewayFaults(
  networks: readonly DockerNetwork[],
  defaults: Readonly<Record<string, string>>,
): readonly PlanFault[] {
  const network = networks.find(({ Name }) => Name === DOCKER_GATEWAY);
  if (network === undefined) return [];
  if (network.Driver !== "bridge") {
    const text = `Docker's network ${DOCKER_GATEWAY} uses the driver ${network.Driver}, so ` +
      "containers can bypass the isolation and rules of their networks. Recreate it with the bridge driver";
    return [{ code: "gateway-driver", text }];
  }
  const lacking = Object.entries(CHECKED_OPTIONS).flatMap(([name, otherwise]) => {
    const [wanted, actual] = [defaults[name], network.Options?.[name] ?? otherwise];
    return wanted === undefined || wanted === actual ? [] : [[name, wanted] as const];
  });
  if (lacking.length === 0 || network.Labels?.[OVERRIDE_LABEL] === "true") return [];
  const flags = [
    ...network.EnableIPv6 ? ["--ipv6"] : [],
    ...(network.IPAM.Config ?? []).flatMap(({ Subnet }) => Subnet ? `--subnet ${Subnet}` : []),
    ...Object.entries({ ...network.Options, ...Object.fromEntries(lacking) })
      .map(([name, value]) => `-o ${shellQuote(`${name}=${value}`)}`),
  ];
  const text = `Docker's network ${DOCKER_GATEWAY} lacks the host's default ` +
    `${lacking.map((one) => one.join("=")).join(" and ")}, which therefore does not apply to ` +
    "published ports and egress on cluster networks. To recreate it, which restarts its containers, run " +
    `\`ids=$(docker network inspect -f '{{range $id, $_ := .Containers}}{{$id}} {{end}}' ${DOCKER_GATEWAY}); ` +
    `echo $ids | xargs -r docker stop; docker network rm ${DOCKER_GATEWAY} && docker network create ` +
    `${flags.join(" ")} ${DOCKER_GATEWAY}; echo $ids | xargs -r docker start\``;
  return [{ code: "gateway-defaults", text }];
}
