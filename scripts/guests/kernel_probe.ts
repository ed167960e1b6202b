/**
 * Finds out which kernel features for tests and benchmarks this kernel really has. Each is tried in a
 * temporary network namespace, because module lists and version numbers are not reliable.
 *
 * @module
 */
import { isPrivileged, USER_NAMESPACE } from "../runner/privileges.ts";

/**
 * Features that a `// needs:` line may name, beside `root` and `real-hosts`. `clock`: a clock that tests may
 * set, which is never this machine's. `bridge-nf`: the module `br_netfilter`, which a test loads only in the guest.
 * `bridge-ct`: the module `nf_conntrack_bridge`. `rules`: one of these two, so that the kernel can enforce a network's rules.
 * `wireguard`: the guest has this module only for those who name it.
 */
export const features = [
  "netns",
  "vxlan",
  "esp",
  "flower",
  "netem",
  "nft",
  "clock",
  "bridge-nf",
  "bridge-ct",
  "rules",
  "wireguard",
] as const;
export type Feature = (typeof features)[number];

const key = "0x" + "ab".repeat(36);

const bridgeConntrack = "nft 'table bridge probe { chain tracked { ct state new; }; }'";

const attempts: Readonly<Record<Feature, string>> = {
  netns: "ip link add probe0 type veth peer name probe1 && ip link add probebr type bridge",
  vxlan: "ip link add probevx type vxlan id 1 dstport 4789 local 192.0.2.1 nolearning",
  // Everything that an encrypted network uses: AES-256-GCM, ESN with a wide window, and a policy.
  esp: "ip xfrm state add src 192.0.2.1 dst 192.0.2.2 proto esp spi 0x100 reqid 1 mode transport " +
    `replay-window 1024 flag esn aead 'rfc4106(gcm(aes))' ${key} 128 && ` +
    "ip xfrm policy add dir out src 192.0.2.1/32 dst 192.0.2.2/32 tmpl proto esp mode transport",
  flower: "ip link add probe2 type veth peer name probe3 && tc qdisc add dev probe2 clsact && " +
    "tc filter add dev probe2 egress protocol ip pref 1 flower ip_proto udp dst_port 9 action drop",
  netem:
    "ip link add probe4 type veth peer name probe5 && tc qdisc add dev probe4 root netem delay 1ms",
  // All that the guard of encrypted networks needs: a set of ports, and matches for IPsec on a packet's way
  // out and in.
  nft: `nft '
    table inet probe {
      set ports { type inet_service; elements = { 9 }; }
      chain out { type filter hook output priority 300; udp dport @ports rt ipsec missing drop; }
      chain in { type filter hook prerouting priority -400; udp dport @ports meta ipsec missing drop; }
    }'`,
  clock: 'test "$AGENT_LAB" = guest',
  "bridge-nf": "test -d /proc/sys/net/bridge",
  "bridge-ct": bridgeConntrack,
  rules: `test -d /proc/sys/net/bridge || ${bridgeConntrack}`,
  wireguard: "ip link add probewg type wireguard",
};

/** The features that this kernel lacks, in the given order. Where no namespace can be made, all of them. */
export async function missingFeatures(wanted: readonly Feature[]): Promise<Feature[]> {
  const script = wanted.map((name) => `(${attempts[name]}) >/dev/null 2>&1 && echo ${name}`);
  const output = await new Deno.Command("unshare", {
    args: [
      ...isPrivileged() ? [] : USER_NAMESPACE,
      "--net",
      "sh",
      "-c",
      [...script, "true"].join("\n"),
    ],
    stdin: "null",
    stdout: "piped",
    stderr: "null",
  }).output();
  const found = new Set(new TextDecoder().decode(output.stdout).split("\n"));
  return wanted.filter((name) => !found.has(name));
}

/** The needs that a `// needs:` line names. */
export interface Needs {
  readonly features: readonly Feature[];
  readonly root: boolean;
  /** `real-hosts`: runs a second time, on hosts that are set up like hosts in use. */
  readonly realHosts: boolean;
  /** `all-cpus`: runs while nothing else does. */
  readonly allCpus: boolean;
  /** `by-name`: not in `.ci/run`, so it runs only when its suite is named, or with `all`. */
  readonly byName: boolean;
  /** `main`: a part of the main job, which `./scripts/test` runs. */
  readonly main: boolean;
  /** `slow`: needs only Deno, but is too long for `deno task test`. */
  readonly slow: boolean;
}

/** Reads a `// needs:` line; other lines need nothing. @throws {TypeError} for an unknown word */
export function parseNeeds(line: string): Needs {
  const words = line.match(/^\/\/ needs:(.*)$/)?.[1]?.trim().split(/[\s,]+/).filter(Boolean) ?? [];
  const others = ["root", "real-hosts", "all-cpus", "by-name", "main", "slow"];
  const named: Feature[] = [];
  for (const word of words) {
    const feature = features.find((name) => name === word);
    if (feature !== undefined) named.push(feature);
    else if (!others.includes(word)) {
      const known = [...others, ...features].join(", ");
      throw new TypeError(`Cannot read "${line}": "${word}" is not one of ${known}`);
    }
  }
  return {
    features: named,
    root: words.includes("root"),
    realHosts: words.includes("real-hosts"),
    allCpus: words.includes("all-cpus"),
    byName: words.includes("by-name"),
    main: words.includes("main"),
    slow: words.includes("slow"),
  };
}
