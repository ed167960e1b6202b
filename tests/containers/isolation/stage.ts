/** What each row of the table runs on: one host with three networks, and a machine that stands for the outside. */
import { Cluster, type ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { nameServerScript } from "../../lab/hosts.ts";
import type { CapturePoint } from "../../lab/traffic/capture.ts";
import type { Party } from "../../lab/traffic/talks.ts";

/** Addresses of the outside. A rule lets `vault` reach the first. */
export const [ALLOWED, FORBIDDEN] = ["203.0.113.7", "203.0.113.8"];
/** The UDP port of the host that leads to port 9 of the stranger. */
export const PUBLISHED_PORT = 8009;
/** Multicast packets a second on `acme`. */
export const MULTICAST_RATE = 10;

/** An interface with its IPv4 address. */
export interface Interface {
  readonly device: string;
  /** Null: it is a tunnel. */
  readonly mac: string | null;
  readonly ip: string;
}

/** A workload or a device. */
export interface Member extends Party {
  /** Its address on its network. */
  readonly ip: string;
  readonly interfaces: readonly Interface[];
  readonly nameServer: string;
  /** All of its interfaces. */
  readonly point: CapturePoint;
  /** Runs a script as root in its network namespace. */
  sh(script: string): Promise<string>;
}

/** Attaches a member in the way of a row. `port`: a UDP port of the host to publish for its port 9. */
export type Attach = (name: string, network: string, port?: number) => Promise<Member>;

export interface Stage {
  readonly host: ClusterHost;
  readonly outside: ClusterHost;
  /** On `acme`. It has every privilege in its namespace. */
  readonly intruder: Member;
  /** On `acme`, attached in the same way. */
  readonly peer: Member;
  /** A namespace on `acme`. */
  readonly witness: Member;
  /** On `zeta`, attached in the same way where that can publish a port. */
  readonly stranger: Member;
  /** A namespace on `zeta`. */
  readonly colleague: Member;
  readonly attach: Attach;
}

/** Forms the cluster. `vault` denies egress. */
export async function foundCluster(host: ClusterHost, outside: ClusterHost): Promise<void> {
  await outside.sh("ip address add 203.0.113.1/24 dev lo");
  const server = Deno.readTextFileSync(
    new URL("../../e2e/borders/name_server.py", import.meta.url),
  );
  outside.start(["python3", "-c", server, outside.address], { output: "null" });
  await host.sh(`set -e; ip route replace default via ${outside.address}
    ${nameServerScript(outside.address)}`);
  await Cluster.form([host]);
  for (
    const command of [
      `network create acme --subnet 10.64.0.0/24 --multicast-rate ${MULTICAST_RATE}`,
      "network create zeta --subnet 10.64.1.0/24",
      "network create vault --subnet 10.64.2.0/24 --egress deny",
      `rule add vault --from any --to outside:${ALLOWED}`,
    ]
  ) await host.must(...command.split(" "));
}

/** Attaches everybody. */
export async function setStage(
  host: ClusterHost,
  outside: ClusterHost,
  attach: Attach,
  attachStranger: Attach = attach,
): Promise<Stage> {
  const namespace = asNamespace(host);
  return {
    host,
    outside,
    attach,
    witness: await namespace("witness", "acme"),
    colleague: await namespace("colleague", "zeta"),
    stranger: await attachStranger("stranger", "zeta", PUBLISHED_PORT),
    peer: await attach("peer", "acme"),
    intruder: await attach("intruder", "acme"),
  };
}

export function asNamespace(host: ClusterHost): Attach {
  return async (name, network, hostPort) => {
    const publish = hostPort === undefined ? [] : [{ protocol: "udp", hostPort, port: 9 }];
    await host.addWorkload(name, [network], { name, publish });
    return await inNamespace(host, name);
  };
}

export function asContainer(host: ClusterHost, runtime: "docker" | "podman"): Attach {
  return async (name, network, port) => {
    const options = `--name ${name} --network ${network} ${port ? `-p ${port}:9/udp` : ""}`;
    await host.sh(`set -e
      ${runtime} run -d --stop-signal KILL ${options} busybox sleep 3600
      ip netns attach ${name} $(${runtime} inspect -f '{{.State.Pid}}' ${name})`);
    const member = await inNamespace(host, name);
    return runtime === "docker" ? { ...member, nameServer: "127.0.0.11" } : member;
  };
}

/** Completes a member with what its kernel says. */
export async function describe(
  member: Pick<Member, "name" | "netns" | "point" | "sh">,
): Promise<Member> {
  const links = JSON.parse(await member.sh("ip -j address")).map((link) => ({
    device: link.ifname,
    mac: link.link_type === "ether" ? link.address : null,
    ip: link.addr_info.find(({ family }) => family === "inet")?.local,
  }));
  const { ip } = links.find((one) => one.ip?.startsWith("10."));
  // On its link to the gateway, a workload uses the address that it has on its network.
  const interfaces = links.map((one) => one.device === "gw0" ? { ...one, ip } : one)
    .filter((one) => one.ip !== undefined && one.device !== "lo");
  return { ...member, interfaces, ip, nameServer: ip.replace(/\d+$/, "1") };
}

async function inNamespace(host: ClusterHost, name: string): Promise<Member> {
  const sh = (script: string) => host.lab.exec("ip", "netns", "exec", name, "sh", "-ec", script);
  await waitFor(`the default route of ${name}`, () => sh("ip route | grep default"));
  return await describe({
    name,
    netns: host.lab.path(`/run/netns/${name}`),
    point: { host: host.lab, netns: name, device: "any" },
    sh,
  });
}
