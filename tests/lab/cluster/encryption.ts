import assert from "node:assert/strict";
import type { ClusterHost } from "./cluster.ts";
import { waitFor } from "./wait.ts";

/** An SA in the kernel of a host. */
export interface SaLine {
  readonly src: string;
  readonly dst: string;
  readonly spi: number;
  /** `0x…`: 36 bytes. */
  readonly key: string;
  /** When it was made. A key with two such times was installed twice. */
  readonly added: string;
}

/** All SAs of a host. */
export async function sasOf(host: ClusterHost): Promise<SaLine[]> {
  const text = await host.sh("ip -s xfrm state");
  return text.split(/^(?=src )/m).filter((block) => block.startsWith("src ")).map((block) => {
    const [, src = "", dst = ""] = /^src (\S+) dst (\S+)/.exec(block) ?? [];
    const spi = Number(/ spi (0x[0-9a-f]+)/.exec(block)?.[1]);
    const key = /aead \S+ (0x[0-9a-f]+)/.exec(block)?.[1];
    const added = /^\s+add (.*) use /m.exec(block)?.[1];
    assert(key !== undefined && added !== undefined, `an SA of ours: ${block}`);
    return { src, dst, spi, key, added };
  });
}

/** Makes the host's CPU look like that of a Raspberry Pi 4, until its next boot. Call it before its agent starts. */
export async function hideAes(host: ClusterHost): Promise<void> {
  await host.sh(
    `printf 'processor\\t: 0\\nFeatures\\t: fp asimd evtstrm crc32 cpuid\\n' >/run/cpuinfo
    mount --bind /run/cpuinfo /proc/cpuinfo`,
  );
}

/** The ciphers of a host's SAs on both sides, as `PEER CIPHER`, each once. */
export async function ciphersOf(host: ClusterHost): Promise<readonly string[]> {
  const text = await host.sh("ip xfrm state; ip -n agent_far xfrm state 2>/dev/null || true");
  const sas = text.matchAll(/^src (\S+) dst (\S+)\n(?:\s.*\n)*?\s+aead (\S+)/gm);
  const lines = [...sas].map(([, from, to, name]) => {
    const peer = from.startsWith("240.") ? "far" : from === host.address ? to : from;
    return `${peer} ${
      { "rfc4106(gcm(aes))": "aes", "rfc7539esp(chacha20,poly1305)": "chacha" }[name]
    }`;
  });
  return [...new Set(lines)].sort();
}

/** Rotates until the SAs of a host have these ciphers: an epoch may begin before each host has said what it has. */
export async function rotateTo(
  manager: ClusterHost,
  network: string,
  host: ClusterHost,
  isRight: (ciphers: readonly string[]) => boolean,
): Promise<void> {
  await waitFor(`the ciphers of ${host.name}`, async () => {
    await manager.must("network", "rotate", network, "--wait");
    const ciphers = await ciphersOf(host);
    return isRight(ciphers) || assert.fail(`${ciphers}`);
  });
}
