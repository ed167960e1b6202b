import type { OperatorConnectionLimits, OperatorLimits } from "../../../model/mod.ts";
import {
  MAX_CONNECTION_LIMIT,
  MAX_NETWORK_PATTERNS,
  MAX_OPERATOR_QUOTA,
  NETWORK_PATTERN,
} from "../../../protocol/mod.ts";
import { array, type Check, integer, object, pattern } from "../check.ts";
import { labels } from "../validate.ts";

const quota = integer(0, MAX_OPERATOR_QUOTA);
const connectionLimit = integer(1, MAX_CONNECTION_LIMIT);

/** The patterns of an operator. */
export const networkPatterns: Check<readonly string[]> = array(
  pattern(NETWORK_PATTERN, "a network name or prefix"),
  1,
  MAX_NETWORK_PATTERNS,
);

const fields = {
  networks: networkPatterns,
  nodeLabels: labels,
  maxNetworks: quota,
  maxRules: quota,
  maxEndpoints: quota,
};

/** An operator's limits, in a command and in a snapshot. */
export const operatorLimits: Check<OperatorLimits> = object(fields, {});

/** A change of some of them. */
export const operatorLimitChanges: Check<Partial<OperatorLimits>> = object({}, fields);

/** A limited operator's connection limits, in a snapshot. */
export const operatorConnectionLimits: Check<OperatorConnectionLimits> = object(
  { networks: networkPatterns },
  { maxConnections: connectionLimit, maxConnectionRate: connectionLimit },
);
