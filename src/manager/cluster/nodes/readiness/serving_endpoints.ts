/** Which endpoints get new connections to ports of every host. Pure. */
import { type Id, present } from "../../../../base/mod.ts";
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
  const networkIds = new Set(ports.flatMap(([, , service]) => service?.networkId ?? []));
  const readiness = new Map([...networkIds].map((id) => [id, readinessOn(id)]));
  return new Set(ports.flatMap(([, endpoints, service]) => {
    const serving = service === undefined
      ? endpoints.filter((one) =>
        !isOut(one) && (presence.serves(one) ?? before?.has(one.id) ?? true)
      )
      : chooseBackends(
        endpoints,
        present(readiness.get(service.networkId), "A readiness"),
        service,
      );
    return serving.map(({ id }) => servingKey(id, service));
  }));
}
