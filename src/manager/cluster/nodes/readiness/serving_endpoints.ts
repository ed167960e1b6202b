/** Which endpoints get new connections to ports of every host. Pure. */
import type { Id } from "../../../../base/mod.ts";
import type { Endpoint } from "../../../../model/mod.ts";
import { chooseBackends, type ReadinessOf, servingKey } from "../../../../protocol/mod.ts";
import type { ServedPort } from "../../../state/mod.ts";
import type { Presence } from "../presence.ts";

/** What the leader knows of the endpoints. */
export interface ServingFacts {
  readonly presence: Pick<Presence, "serves">;
  readonly readinessOn: (networkId: Id) => ReadinessOf;
  /** Whether a person or its own host has taken an endpoint out. */
  readonly isOut: (endpoint: Endpoint) => boolean;
}

/**
 * The endpoints by `servingKey`.
 *
 * @param before decides where a host has not told yet. Null: all serve, or each election would move UDP flows to the host that reports first.
 */
export function findServing(
  ports: readonly ServedPort[],
  { presence, readinessOn, isOut }: ServingFacts,
  before: ReadonlySet<string> | null,
): ReadonlySet<string> {
  return new Set(ports.flatMap(([, endpoints, service]) => {
    const serving = service === undefined
      ? endpoints.filter((one) =>
        !isOut(one) && (presence.serves(one) ?? before?.has(one.id) ?? true)
      )
      : chooseBackends(endpoints, readinessOn(service.networkId), service);
    return serving.map(({ id }) => servingKey(id, service));
  }));
}
