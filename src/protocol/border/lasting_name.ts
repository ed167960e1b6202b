/** Which of a workload's names a rule should have, so that it also holds for the next replica. */
import type { EndpointNames } from "../../model/mod.ts";
import { isIpv4Only } from "../endpoints/ipv4_only.ts";
import { ruleNamesOf } from "../rules.ts";
import { spokeRuleName } from "../spokes/spokes.ts";

/** Docker and Podman give each container the start of its id as an alias. */
const SHORT_ID = /^[0-9a-f]{12}$/;
/** What they call a container without `--name`, such as `eager_turing`. */
const RANDOM_NAME = /^[a-z]+_[a-z]+[0-9]?$/;

/**
 * The alias of the workload's service, if its own name is that of one instance: `web` for `app_web_1`. Otherwise its own
 * name, because an alias may stand for workloads that need different rights. Of several aliases, the narrowest counts.
 * For a workload of a spoke, the name covers all spokes.
 *
 * @param countOf the number of workloads that have a name
 */
export function lastingNameOf(
  endpoint: EndpointNames,
  countOf: (name: string) => number,
): string | undefined {
  const { name, spoke } = endpoint;
  if (spoke !== undefined) {
    const plain = lastingNameOf(
      { ...endpoint, spoke: undefined },
      (one) => countOf(spokeRuleName(one)),
    );
    return plain && spokeRuleName(plain);
  }
  const names = ruleNamesOf(endpoint);
  const aliases = names.filter((one) =>
    one !== name && !SHORT_ID.test(one) && !isIpv4Only({ aliases: [one] })
  );
  const services = name === null || RANDOM_NAME.test(name)
    ? aliases
    : aliases.filter((alias) => wordsOf(name).includes(wordsOf(alias)));
  // Nomad's group `web` of the job `store` is also `store-web`. The next job may have such a group, too.
  const qualified = services.filter((one) => !services.some((other) => other.endsWith(`-${one}`)));
  return qualified.toSorted((one, other) => countOf(one) - countOf(other))[0] ?? names[0];
}

function wordsOf(name: string): string {
  return `-${name.replaceAll("_", "-")}-`;
}
