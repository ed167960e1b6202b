/** The checks of a specification that need no state. They are those of the single commands. */
import { encodeUtf8, isObject } from "../../../base/mod.ts";
import type { NetworkPut, SettingName, SpecLists } from "../../../model/mod.ts";
import { MAX_ROUTES, MAX_RULES, MAX_SERVICES, MAX_STANDBYS } from "../../../protocol/mod.ts";
import { array, type Check, flag, nullable, object } from "../check.ts";
import { optionChangeChecks } from "../networks/options.ts";
import { avoid, subnet } from "../networks/subnet.ts";
import { networkPatterns } from "../operator_limits/checks.ts";
import { reject, rejectValue } from "../rejected.ts";
import { kubernetesRanges, routePrefix, routeSource } from "../routes/checks.ts";
import { terms } from "../rules/checks.ts";
import { newService } from "../services/checks.ts";
import { rotationIntervalMs } from "../settings.ts";
import {
  allowedNodes,
  endpointName,
  id,
  key32,
  labels,
  mtuBytes,
  name,
  nodeIds,
} from "../validate.ts";

/** Maximum size of the command as JSON. An entry of the log has 512 KiB. */
const MAX_BYTES = 510 * 1024;
/** Stands for the id of the network, which only the state knows. */
const SOME_ID = "a".repeat(26);

const router = { nodeId: id, via: nullable(endpointName) };
const required = { prefix: routePrefix, ...router };
const anyRoute = object(
  required,
  {
    keepsSource: flag,
    to: routePrefix,
    source: routeSource,
    standbys: array(object(router, { source: routeSource }), 1, MAX_STANDBYS),
  } satisfies Record<Exclude<keyof SpecLists["routes"][number], keyof typeof required>, unknown>,
);

const route: Check<SpecLists["routes"][number]> = (value, at) => {
  const checked = anyRoute(value, at);
  const nodes = [checked, ...checked.standbys ?? []].map(({ nodeId }) => nodeId);
  if (new Set(nodes).size === nodes.length) return checked;
  rejectValue(`${at}/standbys`, "Each of a route's routers must be on a different host");
};

const service: Check<SpecLists["services"][number]> = (value, at) => {
  const { networkId: _, ...checked } = newService(
    isObject(value) ? { ...value, networkId: SOME_ID } : value,
    at,
  );
  return checked;
};

const fields = {
  subnet: subnet(8, 29),
  encrypted: flag,
  internal: flag,
  kubernetes: nullable(kubernetesRanges),
  ipv6: flag,
  ...optionChangeChecks,
  mtuBytes: nullable(mtuBytes),
  rotationIntervalMs: nullable(rotationIntervalMs),
  labels,
  allowedNodes,
  unguardedNodes: nodeIds,
  rules: array(terms, 0, MAX_RULES.network),
  routes: distinct("prefix", array(route, 0, MAX_ROUTES.network)),
  services: distinct("name", array(service, 0, MAX_SERVICES)),
} satisfies { readonly [Name in SettingName | keyof SpecLists]: Check<NetworkPut[Name]> };

const anyPut = object({ name: endpointName, newId: id }, {
  ...fields,
  avoid,
  secret: key32,
  set: name,
  exclusive: flag,
  operatorNetworks: networkPatterns,
});

/** The body of `network.put`. */
export const networkPut: Check<NetworkPut> = (value, at) => {
  const body = anyPut(value, at);
  if (body.exclusive !== undefined && body.set === undefined) {
    rejectValue("/exclusive", '"exclusive" requires "set"');
  }
  if (encodeUtf8(JSON.stringify(body)).length <= MAX_BYTES) return body;
  reject(
    "quota-exceeded",
    `A specification can be at most ${MAX_BYTES / 1024} KiB. ` +
      "Apply its rules and its services in two steps",
  );
};

function distinct<Item>(
  key: keyof Item & string,
  check: Check<readonly Item[]>,
): Check<readonly Item[]> {
  return (value, at) => {
    const items = check(value, at);
    const seen = new Set<unknown>();
    for (const [index, item] of items.entries()) {
      if (seen.has(item[key])) {
        rejectValue(`${at}/${index}/${key}`, `${item[key]} is listed twice`);
      }
      seen.add(item[key]);
    }
    return items;
  };
}
