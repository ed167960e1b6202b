import type { OperatorLimits } from "../../../model/mod.ts";
import {
  MAX_NETWORK_PATTERNS,
  MAX_OPERATOR_QUOTA,
  NETWORK_PATTERN,
} from "../../../protocol/mod.ts";
import { array, type Check, integer, object, pattern } from "../check.ts";
import { labels } from "../validate.ts";

const quota = integer(0, MAX_OPERATOR_QUOTA);

/** An operator's limits, in a command and in a snapshot. */
export const operatorLimits: Check<OperatorLimits> = object({
  networks: array(pattern(NETWORK_PATTERN, "a network name or prefix"), 1, MAX_NETWORK_PATTERNS),
  nodeLabels: labels,
  maxNetworks: quota,
  maxRules: quota,
  maxEndpoints: quota,
}, {});
