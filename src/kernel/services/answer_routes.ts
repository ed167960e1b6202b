/**
 * A replica that sees the address of an outside client has to answer by the balancer, and not by its default route. So it gets a
 * routing rule for each such port, and a table:
 *
 * ```
 * from 10.64.0.2 ipproto tcp sport 80 lookup TABLE
 * TABLE: 10.64.0.0/24 dev eth0; the network's routes; default via VIRTUAL_IP dev eth0
 * ```
 *
 * That needs no conntrack in the workload, and is the same for containers of every runtime.
 */
import { Cidr, type Id, IpAddress, messageOf } from "../../base/mod.ts";
import {
  addServerRule,
  type Connection,
  deleteRoute,
  deleteServerRule,
  dumpAddresses,
  dumpRoutes,
  dumpServerRules,
  filterDump,
  getLink,
  type NewRoute,
  replaceRoute,
  type Request,
} from "../../lib/netlink/mod.ts";
import { type Host, isRouteWithMtu } from "../access/mod.ts";
import { inTarget, isMulticastRoute } from "../networks/mod.ts";
import {
  type AuditTurn,
  type BalancerFamily,
  type DesiredEndpoint,
  familiesOf,
  type KernelPart,
  type Round,
  routeMtuOn,
  sandboxName,
  type SourceKeeper,
} from "../round/mod.ts";

/** Just before the rule for the main table, so the rules of a VPN client go first. */
const PRIORITY = 32_700;
/** With a network's VNI, it is the number of the table. */
const FIRST_TABLE = 0x41_00_00_00;

/** What an endpoint should have. Without a keeper, that is nothing. */
interface Wanted {
  readonly endpoint: DesiredEndpoint;
  readonly table: number;
  readonly families: readonly BalancerFamily[];
  readonly keeper?: SourceKeeper | undefined;
}

/** The rules and routes by which replicas answer the clients of published ports. It comes after the endpoints. */
export class AnswerRoutesPart implements KernelPart {
  readonly #host: Host;
  /** What each endpoint was given last, and a text to compare that by. Null: it has to be read again. */
  #given = new Map<Id, { readonly wanted: Wanted; text: string | null }>();
  /** Sandboxes with a container whose runtime has not given it the interface yet. */
  #waiting = new Set<string>();

  constructor(host: Host) {
    this.#host = host;
  }

  readAgain(turn: AuditTurn): void {
    for (const [id, one] of this.#given) if (one.wanted.keeper && turn(id)) one.text = null;
  }

  poll(): readonly string[] {
    return [...this.#waiting];
  }

  apply(round: Round): Promise<void> {
    const { desired, problems } = round;
    const before = this.#given;
    const networks = new Map(desired.networks.map((one) => [one.id, one]));
    this.#given = new Map();
    this.#waiting = new Set();
    for (const endpoint of desired.endpoints) {
      const { id, ip, networkId, routes, target } = endpoint;
      const network = networks.get(networkId);
      if (network?.balancer === undefined || target.kind === "host") continue;
      const { balancer, name, vni } = network;
      const keeper = balancer.keepers?.find(({ endpointId }) => endpointId === id);
      const text = JSON.stringify(
        keeper ? [keeper, routes, endpoint.routeMtuBytes, target, balancer.subnet6] : null,
      );
      const known = before.get(id);
      before.delete(id);
      if (known?.text === text) {
        this.#given.set(id, known);
        continue;
      }
      const wanted = { endpoint, table: FIRST_TABLE + vni, families: familiesOf(balancer), keeper };
      const given = { wanted, text: null as string | null };
      this.#given.set(id, given);
      const key = `answers ${id}`;
      if (problems.has(key)) continue;
      try {
        const operations = this.#give(wanted);
        if (operations === null && keeper) this.#waiting.add(sandboxName(name));
        else given.text = text;
        if (operations) round.note(sandboxName(name), operations, []);
      } catch (error) {
        if (!keeper) given.text = text;
        else {problems.set(key, `the return route from ${ip} to external clients`, [
            messageOf(error),
          ]);}
      }
    }
    for (const { wanted } of before.values()) {
      try {
        if (wanted.keeper) this.#give({ ...wanted, keeper: undefined });
      } catch {
        // The workload is ending. A rule without its table changes nothing.
      }
    }
    return Promise.resolve();
  }

  /** @returns the number of operations; null: the workload or its interface is not there yet */
  #give(wanted: Wanted): number | null {
    return inTarget(this.#host, wanted.endpoint.target, (connection) => {
      const all = wanted.families.map((family) => planFamily(connection, wanted, family));
      const requests = all.flatMap((some) => some ?? []);
      for (const request of requests) connection.request(request);
      return all[0] === null ? null : requests.length;
    });
  }
}

/** Null: the workload should have something, and lacks its address of this family. */
function planFamily(
  connection: Connection,
  { endpoint, table, keeper }: Wanted,
  { version: family, subnet, addressOf }: BalancerFamily,
): readonly Request[] | null {
  const address = addressOf(endpoint.ip);
  const index = keeper &&
    connection.dump(dumpAddresses({ family })).find((one) => one.address.equals(address))?.index;
  if (keeper && index === undefined) return null;
  const mtu = index === undefined || endpoint.routeMtuBytes === undefined
    ? {}
    : routeMtuOn(connection.get(getLink(index)), endpoint);
  const via = (gateway: IpAddress) => ({ gateway, onLink: true });
  const routes: readonly NewRoute[] = !keeper || index === undefined ? [] : [
    { destination: family === 4 ? Cidr.containing(address, endpoint.prefixLength) : subnet },
    ...(family === 4 ? endpoint.routes ?? [] : []).flatMap((one) =>
      one.via
        ? { destination: Cidr.parse(one.prefix), ...via(IpAddress.parse(one.via)) }
        : isMulticastRoute(one)
        ? []
        : { destination: Cidr.parse(one.prefix) }
    ),
    { destination: Cidr.containing(address, 0), ...via(addressOf(keeper.via.ip)) },
  ].map((route) => ({ ...route, index, table, ...mtu }));
  const rules = keeper?.ports.map((port) => ({ priority: PRIORITY, address, port, table })) ?? [];
  const foundRules = connection.dump(dumpServerRules(family)).filter((one) => one.table === table);
  if (foundRules.length + rules.length === 0) return [];
  // The kernel refuses to dump a table that has never had a route.
  const found = connection.dump(filterDump(dumpRoutes({ family }), (one) => one.table === table));
  const has = (some: typeof foundRules, { address, port }: (typeof foundRules)[number]): boolean =>
    some.some((one) => one.port === port && one.address.equals(address));
  return [
    ...foundRules.filter((one) => !has(rules, one)).map(deleteServerRule),
    ...found.filter((one) => !routes.some(({ destination }) => destination.equals(one.destination)))
      .map(({ destination }) => deleteRoute({ destination, table })),
    ...routes.filter((one) => !found.some((other) => isRouteWithMtu(other, one))).map(replaceRoute),
    ...rules.filter((one) => !has(foundRules, one)).map(addServerRule),
  ];
}
