/** The checks of routes and of Kubernetes' ranges that need no state. */
import { Cidr, IpAddress } from "../../../base/mod.ts";
import type { KubernetesRanges, NetworkRoute, NewNetworkRoute } from "../../../model/mod.ts";
import { MAX_STANDBYS } from "../../../protocol/mod.ts";
import { array, type Check, flag, nullable, object } from "../check.ts";
import { subnet } from "../networks/subnet.ts";
import { rejectValue } from "../rejected.ts";
import { address, endpointName, id, revision } from "../validate.ts";

/** The prefix of a route. */
export const routePrefix: Check<string> = (value, at) => {
  if (value === "0.0.0.0/0") {
    rejectValue(
      at,
      "A default route would send the hosts' own packets into the network. Route specific subnets instead",
    );
  }
  if (typeof value === "string" && value.includes(":")) {
    rejectValue(at, "Routes support only IPv4 prefixes");
  }
  return subnet(8, 32)(value, at);
};

/** No packet to another machine can come from these. */
const NO_SOURCES = ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3"];

/** The fixed source of a router. */
export const routeSource: Check<string> = (value, at) => {
  const source = address(value, at);
  if (source.includes(":")) {
    rejectValue(at, "Routes support only IPv4, so the source must be an IPv4 address");
  }
  if (NO_SOURCES.some((prefix) => Cidr.parse(prefix).contains(IpAddress.parse(source)))) {
    rejectValue(at, `${source} cannot be a source. Use a unicast address on the host's uplink`);
  }
  return source;
};

const target = { nodeId: id, via: nullable(endpointName) };
const fields = { networkId: id, prefix: routePrefix, ...target };

/** A route that a person asks for. Only `apply` makes those of pods. */
export const newRoute: Check<NewNetworkRoute> = object(fields, {
  keepsSource: flag,
  to: routePrefix,
  source: routeSource,
  standby: flag,
});

/** A route in a snapshot. */
export const savedRoute: Check<NetworkRoute> = object(fields, {
  keepsSource: flag,
  to: routePrefix,
  source: routeSource,
  isPods: flag,
  isDevices: flag,
  standbys: array(object(target, { since: revision, source: routeSource }), 1, MAX_STANDBYS),
});

/** The ranges of a pod network. The smallest pod range has four prefixes of 13 pods each. */
export const kubernetesRanges: Check<KubernetesRanges> = object({
  podRange: subnet(8, 26),
  serviceRange: subnet(8, 30),
}, {});
