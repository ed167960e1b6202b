/**
 * Who reaches whom, and which names resolve. Each function follows a page of the manual.
 *
 * @module
 */
import {
  ALIASES,
  type Endpoint,
  LAN,
  LISTENERS,
  type Model,
  NAMES,
  type Network,
  type Party,
  PORTS,
  ROUTER,
  SERVICE_PORT,
  STANDBY,
  underlay6,
  VPN,
  type Workload,
} from "./model.ts";
import { type Probe, SECRET, SILENCE } from "./probes.ts";

const SUBJECTS = [overlay, services, egress, routes, publishedPorts, names, mtus];

/** All probes whose answers the manual states. */
export function expectations(model: Model): Probe[] {
  return model.parties.filter(({ host }) => !model.away.includes(host))
    .flatMap((from) => SUBJECTS.flatMap((subject) => [...subject(model, from)]))
    .concat([...devices(model)]);
}

/** docs/network/devices.md: an active device reaches what the rules allow, and resolves all names. Nothing reaches it. */
function* devices(model: Model): Generator<Probe> {
  if (model.tunnel === undefined) return;
  const { network } = model.tunnel;
  for (const { party, group, ip, state } of model.devices) {
    const selectors = state === "active" ? [party.id, group, "any"] : [];
    for (const to of model.endpointsOn(network)) {
      for (const port of LISTENERS) {
        const passes = (to.open?.includes(port) ?? true) &&
          selectors.some((one) => model.allows(network, `device:${one}`, to, port));
        yield connection(party, to.ip, port, passes ? [to.party.id] : []);
        yield connection(to.party, ip, port, []);
      }
      if (to.name === "") continue;
      const text = `${to.name}.${network.name}.agent.internal`;
      const right = [state === "active" ? to.ip : SILENCE];
      yield { from: party, kind: "A", to: `${network.stem}1`, port: 53, text, right };
    }
  }
}

/** A connection that one of `servers` answers. Without any, it must fail. */
function connection(from: Party, to: string, port: string, servers: readonly string[]): Probe {
  const kind = port.endsWith("udp") ? "udp" : "tcp";
  return { from, kind, to, port: parseInt(port), right: servers.length > 0 ? servers : [SILENCE] };
}

const isDocker = ({ request }: Party): boolean => request?.runtime === "docker";

/** docs/network/ipv6.md: the address follows from that of IPv4. */
export function ipv6Of({ network, ip }: Pick<Endpoint, "network" | "ip">): string[] {
  const [a, b, c, d] = ip.split(".").map(Number);
  const groups = ip.startsWith(network.stem) ? [d] : [a * 256 + b, c * 256 + d];
  return network.stem6 ? [network.stem6 + groups.map((one) => one.toString(16)).join(":")] : [];
}

function hasEgress(party: Party, family: 4 | 6): boolean {
  return party.request?.networks.some(({ isInternal, stem6 }) =>
    !isInternal && (family === 4 || stem6 !== undefined && !isDocker(party))
  ) ?? true;
}

/** What a party is to a network's rules. Undefined: it has no way into the network. */
function sourceOn(model: Model, from: Party, network: Network): Endpoint | string | undefined {
  const isRouted = from.id === "lan" &&
    model.routes.some((one) => one.to === LAN && one.network === network && model.routerOf(one));
  return isRouted ? LAN.prefix : model.endpointOf(from, network);
}

/** docs/network/border.md: one network that is not internal has to allow it. */
function getsOut(model: Model, party: Party, address: string, port: string): boolean {
  return hasEgress(party, address.includes(":") ? 6 : 4) &&
    (party.request?.networks.some((one) =>
      !one.isInternal && model.crosses(one, "egress", party, address, port)
    ) ?? true);
}

/** A port belongs to the first network, and one of Docker to all. */
function letsIn(model: Model, to: Workload, client: string, protocol: string): boolean {
  return to.request.networks.slice(0, isDocker(to) ? undefined : 1).every((one) =>
    model.crosses(one, "ingress", to, client, `80/${protocol}`)
  );
}

/** docs/network/rules.md and docs/attach/hosts.md. Each party tries the endpoints of all networks. */
function* overlay(model: Model, from: Party): Generator<Probe> {
  if (from.id === "router") return;
  const isLan = from.id === "lan";
  for (const to of model.endpoints) {
    const { network, party } = to;
    // A host answers its LAN at all of its addresses.
    if (party === from || isLan && party.id === LAN.via) continue;
    const source = sourceOn(model, from, network);
    const text = source !== undefined && network.isEncrypted ? SECRET : "";
    for (const port of LISTENERS) {
      const passes = source !== undefined && model.allows(network, source, to, port) &&
        (to.open?.includes(port) ?? true) && model.knowEachOther(from.host, party.host);
      for (const address of [to.ip, ...isLan ? [] : ipv6Of(to)]) {
        yield { ...connection(from, address, port, passes ? [party.id] : []), text };
      }
    }
  }
}

/** docs/network/load-balancing.md. The rules judge the replica that was chosen, unless that is the client itself. */
function* services(model: Model, from: Party): Generator<Probe> {
  const published: string[] = [];
  for (const service of model.networks.flatMap((network) => network.services)) {
    const { network, name } = service;
    const spoke = model.spokes.get(from.host);
    const own = spoke !== undefined && service.prefersHost ? model.named(network, name, spoke) : [];
    const ready = model.passing(service, [...model.named(network, name), ...own]).filter((
      { isDrained },
    ) => !isDrained);
    if (service.isPublished && model.crosses(network, "ingress", name, ROUTER, "80/tcp")) {
      published.push(...ready.map(({ party }) => party.id));
    }
    const entry = from.id === "lan" ? LAN.via : from.host.name;
    const near = ready.filter(({ party }) => service.prefersHost && party.host.name === entry);
    const source = sourceOn(model, from, network);
    const text = source !== undefined && network.isEncrypted ? SECRET : "";
    for (const port of LISTENERS) {
      // A UDP flow stays with its replica when a nearer one starts.
      const backends = near.length > 0 && port.endsWith("tcp") ? near : ready;
      const answerOf = (to: Endpoint): string =>
        source !== undefined && service.ports.includes(port) &&
          (source === to || model.allows(network, source, to, port))
          ? to.party.id
          : SILENCE;
      // A connection without an answer goes on to a different replica.
      const answers = (backends.map(answerOf).includes(SILENCE) ? ready : backends).map(answerOf);
      for (const address of [service.ip, ...from.id === "lan" ? [] : ipv6Of(service)]) {
        yield { ...connection(from, address, port, answers), text };
      }
    }
  }
  if (from.id !== "router" || !model.isWhole) return;
  for (const host of model.hosts) {
    yield connection(
      from,
      model.addressOf(host),
      `${SERVICE_PORT}/tcp`,
      model.spokes.has(host) ? [] : published,
    );
  }
}

/** docs/network/egress.md */
function* egress(model: Model, from: Party): Generator<Probe> {
  if (from.id === "lan") return;
  for (const port of ["80/tcp", "80/udp"]) {
    for (const address of [ROUTER, underlay6(ROUTER)]) {
      yield connection(from, address, port, getsOut(model, from, address, port) ? ["router"] : []);
    }
  }
}

/** docs/network/routes.md */
function* routes(model: Model, from: Party): Generator<Probe> {
  for (const to of [LAN, VPN]) {
    if (from.id === "lan" || (from.request?.name ?? from.id) === to.via) continue;
    if (to === VPN && from.request?.name === STANDBY) continue;
    const route = model.routes.find((one) => one.to === to);
    const source = route && model.endpointOf(from, route.network);
    const router = route && model.routerOf(route);
    // docs/network/routes.md: a container of the network costs the host's other containers their new flows.
    const isBlocked = route !== undefined && source === undefined && isDocker(from) &&
      model.endpointsOn(route.network).some(({ party }) =>
        party.host === from.host && isDocker(party)
      );
    for (const port of ["80/tcp", "80/udp"]) {
      const passes = source === undefined
        ? from.host.name === to.via && getsOut(model, from, to.address, port)
        : router !== undefined && model.allows(source.network, source, to.prefix, port);
      const server = to === VPN && router !== undefined ? router.party.id : "lan";
      const answers = !isBlocked ? [server] : port.endsWith("udp") ? [server, SILENCE] : [];
      yield connection(from, to.address, port, passes ? answers : []);
    }
  }
}

/** docs/start/workloads.md and docs/network/ingress.md */
function* publishedPorts(model: Model, from: Party): Generator<Probe> {
  if (from.id === "lan") return;
  for (const host of model.present) {
    for (const { number, protocol, isIngress } of PORTS) {
      // The leader takes a silent host's workloads out of an ingress port at a time of its own.
      if (isIngress && !model.isWhole) continue;
      const portOf = ({ request }: Workload) => request.ports.find((one) => one.number === number);
      const behind = model.workloads(isIngress && !model.spokes.has(host) ? model.hosts : [host])
        .filter(portOf);
      const [address, port] = [model.addressOf(host), `${number}/${protocol}`];
      const idsFor = (client: string) =>
        behind.map((one) => letsIn(model, one, client, protocol) ? one.id : SILENCE);
      const ids = idsFor(from.id === "router" ? ROUTER : "a host");
      // Docker's own rules say whether a port of Docker can be reached from its host's workloads.
      if (behind.some(isDocker) && from.host === host) continue;
      yield connection(from, address, port, getsOut(model, from, address, port) ? ids : []);
      if (from.id !== "router") continue;
      const hasIpv6 = behind.some((one) => portOf(one)?.hasIpv6);
      yield connection(
        from,
        underlay6(host.address),
        port,
        hasIpv6 ? idsFor(underlay6(ROUTER)) : [],
      );
    }
  }
}

/** docs/network/dns.md. While a host has no leader, only the names of running workloads are certain. */
function* names(model: Model, from: Party): Generator<Probe> {
  const own = from.request?.networks;
  if (own === undefined) return;
  const to = isDocker(from) ? "127.0.0.11" : `${own[0].stem}1`;
  const query = (kind: "A" | "AAAA", name: string, addresses: readonly string[]): Probe => {
    const right = [addresses.toSorted().join() || "none"];
    return { from, kind, to, port: 53, text: `${name}.agent.internal`, right };
  };
  for (const name of model.isWhole ? [...NAMES, ...ALIASES, LAN.via] : NAMES) {
    for (const network of model.networks) {
      const found = own.includes(network) ? resolve(model, from, network, name) : [];
      const [full, ips] = [`${name}.${network.name}`, found.map(({ ip }) => ip)];
      if (found.length > 0 || model.isWhole) yield query("A", full, ips);
      for (const [host, spoke] of model.isWhole && name !== LAN.via ? model.spokes : []) {
        const isKnown = own.includes(network) && model.knowEachOther(from.host, host);
        const there = isKnown ? model.named(network, name, spoke) : [];
        yield query("A", `${name}.${spoke}.${network.name}`, there.map(({ ip }) => ip));
      }
      if (found.length === 0) continue;
      yield query("AAAA", full, found.flatMap(ipv6Of));
      // Docker has no order among a container's networks.
      if (network === own[0] && (own.length === 1 || !isDocker(from))) yield query("A", name, ips);
    }
  }
}

/** A workload that has a name itself gets all that share it, so that replicas find each other. */
function resolve(
  model: Model,
  from: Party,
  network: Network,
  name: string,
): Pick<Endpoint, "network" | "ip">[] {
  const spoke = model.spokes.get(from.host);
  const own = spoke === undefined ? [] : model.named(network, name, spoke);
  const all = own.length > 0 ? own : model.named(network, name);
  const failsClosed = network.services.some((one) => one.name === name && one.role !== undefined);
  if (!failsClosed && all.some((one) => one.party === from || one.name === name)) return all;
  // docs/network/spokes.md: without `--prefer`, a spoke's workload hides the service.
  const service = network.services.find((one) =>
    one.name === name && (own.length === 0 || one.prefersHost)
  );
  return service === undefined ? all.filter(({ isDrained }) => !isDrained) : [service];
}

/** docs/reference/limits.md, for an underlay of 1500 bytes. */
function* mtus(model: Model, from: Party): Generator<Probe> {
  for (const { party, network, device } of model.endpoints) {
    if (party !== from || device === undefined) continue;
    // Between sites, it also depends on kept endpoints and spares, which the model lacks.
    if (model.spokes.size > 0) continue;
    const bytes = network.mtuBytes ?? (network.isEncrypted ? 1416 : 1450);
    yield { from, kind: "mtu", to: device, right: [`${bytes}`] };
  }
}
