/**
 * What the tests of rules in the kernel share: the closed network `shop` on two hosts, with two workloads on each.
 *
 * @module
 */
import assert from "node:assert/strict";
import { ipv6AddressOf } from "../../../src/protocol/mod.ts";
import type { NetworkRequest } from "../../../src/protocol/schema/mod.ts";
import { type ClusterHost, withCluster, type Workload } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Talks } from "../../lab/traffic/talks.ts";

/** The default is `deny`, and there is no rule yet. */
export interface Shop {
  /** The manager. It has `web` and `job`. */
  readonly one: ClusterHost;
  /** It has `db` and `cache`. Its port 8080 leads to port 80 of `db`. */
  readonly two: ClusterHost;
  readonly web: Workload;
  readonly job: Workload;
  readonly db: Workload;
  readonly cache: Workload;
  readonly talks: Talks;
  /** The addresses that go with an IPv4 address, that one first. */
  readonly addresses: (ip: string) => readonly string[];
  /** Runs a command that changes the rules, and waits until both kernels have the change. */
  readonly change: (command: string) => Promise<void>;
}

export const UDP = { protocol: "udp" } as const;

/** Runs a test in that network. */
export function withShop(
  more: Partial<NetworkRequest>,
  test: (shop: Shop) => Promise<void>,
): Promise<void> {
  return withCluster(2, async ({ hosts: [one, two] }) => {
    const network = await one.createNetwork("shop", { defaultAction: "deny", ...more });
    const add = (host: ClusterHost, name: string, publish?: { hostPort: number; port: number }[]) =>
      host.addWorkload(name, ["shop"], { name, publish });
    const [web, job] = [await add(one, "web"), await add(one, "job")];
    const [db, cache] = [
      await add(two, "db", [{ hostPort: 8080, port: 80 }]),
      await add(two, "cache"),
    ];
    const subnets = { subnet: network.subnet, subnet6: network.subnet6 ?? undefined };
    using talks = new Talks();
    await test({
      ...{ one, two, web, job, db, cache, talks },
      addresses: (ip) => [ip, ipv6AddressOf(subnets, ip) ?? []].flat(),
      change: (command) => changing([one, two], () => one.must(...command.split(" "))),
    });
  });
}

/** Runs an action, and waits until the hosts have the same new generation of the rules of `shop`, or all have no rules. */
export async function changing(
  hosts: readonly ClusterHost[],
  action: () => Promise<unknown>,
): Promise<void> {
  const before = await generationOf(hosts[0]);
  await action();
  await waitFor("the hosts to have the change", async () => {
    const [first, ...others] = await Promise.all(hosts.map(generationOf));
    return first !== before && others.every((other) => other === first);
  });
}

/** Null: the host has no table of rules. */
export async function generationOf(host: ClusterHost): Promise<string | null> {
  return /ct mark (0x\w+) accept/.exec(await nft(host, "--terse list ruleset"))?.[1] ?? null;
}

/** Runs `nft` in the namespace of `shop`. */
export function nft(host: ClusterHost, command: string): Promise<string> {
  return host.sh(`ip netns exec agent-shop nft ${command}`);
}

/** Asserts that the hosts' kernels are as their agents want them. */
export async function assertNoPlans({ one, two }: Shop): Promise<void> {
  assert.deepEqual([await one.plan(), await two.plan()], [[], []]);
}
