/** Finds workloads that reach the replicas of a service only by a network on which its name is a plain alias. */
import { changesBetween, type Table, TableView, walk } from "../../../base/mod.ts";
import type { KnownFault } from "../../../model/mod.ts";
import { BY_NAME, namesOf } from "../../../protocol/mod.ts";
import type { NameClient, NamedEndpoint, NamedNetwork } from "./directory.ts";

type Endpoints = Table<NamedEndpoint>;
type Strangers = TableView<NamedEndpoint, string, Endpoints>;

/** The replica's host looks, because the host of such a client may know nothing of the service's network. */
export class ServiceBypasses {
  /** By the ids of both networks. */
  #views = new Map<string, Strangers>();

  /** @param workloads those of this host */
  find(workloads: readonly NameClient[]): KnownFault[] {
    const [before, faults] = [this.#views, new Map<string, KnownFault>()];
    this.#views = new Map();
    for (
      const { name, plain, balancer } of workloads.filter(({ networks }) => networks.length > 1)
        .flatMap(plainAliasesOf)
    ) {
      const key = `${plain.id} ${balancer.id}`;
      const view = this.#views.getOrInsertComputed(key, () => before.get(key) ?? newStrangers());
      const [client] = walk(view.of(plain.endpoints, balancer.endpoints));
      if (client === undefined) continue;
      faults.set(`${key} ${name}`, {
        code: "service-bypassed",
        subject: name,
        arguments: { network: balancer.name, other: plain.name, client },
      });
    }
    return [...faults.values()];
  }
}

interface PlainAlias {
  readonly name: string;
  readonly plain: NamedNetwork;
  readonly balancer: NamedNetwork;
}

function plainAliasesOf({ networks, endpointIds }: NameClient): PlainAlias[] {
  return networks.flatMap((plain) =>
    endpointIds.flatMap((id) => plain.endpoint(id)?.aliases ?? []).flatMap((name) => {
      const balancer = plain.balancerOf(name, networks);
      return balancer?.isSelective(name) ? [{ name, plain, balancer }] : [];
    })
  );
}

/** The names of a network's workloads that are not on a second network. */
function newStrangers(): Strangers {
  return new TableView({
    show: (one, others) =>
      namesOf(one).slice(0, 1).filter((name) =>
        !BY_NAME.of(others, name).some((other) => other.nodeId === one.nodeId)
      ),
    staleIn(endpoints, before, now) {
      const { removed, added } = changesBetween(before, now);
      return [...removed, ...added].flatMap((one) => namesOf(one).slice(0, 1))
        .flatMap((name) => BY_NAME.of(endpoints, name));
    },
  });
}
