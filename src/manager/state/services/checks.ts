/** The checks of services that need no state. */
import type { CommandBodies, NetworkService, WorkloadVerdict } from "../../../model/mod.ts";
import {
  CHECK_HOST,
  CHECK_MS,
  CHECK_PATH,
  CHECK_STATES,
  MAX_CHECKS,
  MAX_PUBLISHED_PORTS,
  MAX_SERVICE_ITEMS,
  WORKLOAD_TROUBLES,
} from "../../../protocol/mod.ts";
import { array, type Check, flag, integer, object, oneOf, pattern } from "../check.ts";
import { alias, id, overlayAddress } from "../validate.ts";

const port = integer(1, 65535);
const protocol = oneOf("tcp", "udp");
const path = pattern(CHECK_PATH, "a path that begins with /, without spaces");
const checkMs = integer(CHECK_MS.least, CHECK_MS.most);

const required = {
  networkId: id,
  name: alias,
  ports: array(
    object({ protocol, port }, { lastPort: port, targetPort: port }),
    1,
    MAX_SERVICE_ITEMS,
  ),
};

const optional = {
  published: array(
    object({ protocol, hostPort: port, port }, { hostAddress: oneOf("::") }),
    1,
    MAX_PUBLISHED_PORTS,
  ),
  check: object({ port }, {
    path,
    isHttps: flag,
    host: pattern(CHECK_HOST, "a host name"),
    intervalMs: checkMs,
    timeoutMs: checkMs,
  }),
  prefer: oneOf("host", "site"),
  failsClosed: flag,
  keepsSource: flag,
  affinity: oneOf("client-ip"),
  addresses: array(overlayAddress, 1, MAX_SERVICE_ITEMS),
};

/** A service that a person asks for. */
export const newService: Check<CommandBodies["service.set"]> = object(required, {
  ...optional,
  ip: overlayAddress,
});

/** A service in a snapshot. */
export const savedService: Check<NetworkService> = object(
  { ...required, ip: overlayAddress },
  optional,
);

/** What identifies a service. */
export const namedService: Check<CommandBodies["service.delete"]> = object({
  networkId: id,
  name: alias,
}, {});

/** What a host has found of a workload. */
export const verdict: Check<WorkloadVerdict> = object({ id }, {
  reason: oneOf(...WORKLOAD_TROUBLES),
  checks: array(
    object({
      check: pattern(new RegExp(`^[ -~]{1,${MAX_CHECKS.keyLength}}$`), "the key of a check"),
      state: oneOf(...CHECK_STATES),
    }, {}),
    1,
    MAX_CHECKS.count,
  ),
});
