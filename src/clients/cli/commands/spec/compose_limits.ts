/** Adapts a Compose file, and the advice on it, to an operator that is limited to some networks. Pure. */
import { clusterNameOf } from "../../../../protocol/mod.ts";
import type { NetworkView, ServiceView } from "../../../../protocol/schema/mod.ts";
import type { ComposeInput } from "./compose.ts";

/** The options and commands in a piece of advice that such an operator may not use. */
const FORBIDDEN = /--(publish|share-labels|ingress)\b|agent record |agent service add to change/;

/**
 * A limited operator cannot publish ports on all hosts, so they stay with Docker. A service whose ports the administrator has
 * already published is the exception.
 */
export function withOwnPorts(
  file: ComposeInput,
  networks: readonly NetworkView[],
  existing: readonly ServiceView[],
): { readonly file: ComposeInput; readonly notes: readonly string[] } {
  const { compose } = file;
  const nameOf = (key: string): string =>
    compose.networks.find((one) => one.key === key)?.spec.name ??
      clusterNameOf(compose.external.get(key) ?? key);
  const staying = compose.services.filter(({ name, keys, published }) => {
    const ids = networks.filter((one) => keys.map(nameOf).includes(one.name)).map(({ id }) => id);
    return published.length > 0 &&
      !existing.some((one) =>
        one.name === name && ids.includes(one.networkId) && one.published?.length
      );
  });
  const services = compose.services
    .map((one) => staying.includes(one) ? { ...one, published: [] } : one);
  return {
    file: { ...file, compose: { ...compose, services } },
    notes: staying.map(({ name }) =>
      `Docker publishes the ports of ${name}, only on its own host. ` +
      "A limited operator cannot publish ports on all hosts."
    ),
  };
}

/** Says who can follow a note's advice, if its reader cannot. */
export function forLimitedOperator(note: string): string {
  return FORBIDDEN.test(note) ? `${note} (This requires an operator without limits.)` : note;
}
