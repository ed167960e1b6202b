/**
 * Records every key in the kernels of a test's hosts, with its sequence number. GCM uses this number as the nonce:
 * if a key begins again, its traffic can be read, and its receiver accepts recorded packets.
 *
 * @module
 */
import { createHash } from "node:crypto";
import assert from "node:assert/strict";
import { decodeMessages } from "../../../src/lib/netlink/mod.ts";
import { openNamespace, openNetlinkSocket } from "../../../src/lib/sys/mod.ts";
import { pause, waitFor } from "../cluster/wait.ts";
import type { TestHost, TestProcess } from "../hosts.ts";

/** A host, or one of its namespaces. */
export type KeyPlace = Pick<TestHost, "name" | "netns" | "exec" | "spawn" | "path">;

/** An SA in a host's kernel, with its key. */
export interface KeyedSa {
  readonly from: string;
  readonly to: string;
  readonly spi: number;
  /** 32 bytes of key and 4 of salt, in hex. */
  readonly key: string;
  /** Number of the last packet that was sent, or the highest that was received. */
  readonly sequence: bigint;
  /** Whether this number has 64 bits. */
  readonly esn: boolean;
}

const SAMPLE_MS = 500;
const XFRM_MSG_NEWSA = 16;
const XFRM_MSG_GETSA = 18;
const NLM_F_REQUEST_DUMP = 0x301;
const NLMSG_DONE = 3;
/** struct xfrm_usersa_info: selector 56, then daddr 16, spi 4, proto 4, saddr 16, and more. */
const SA_BYTES = 224;
const AF_INET = 2;
const XFRMA_ALG_AEAD = 18;
const XFRMA_REPLAY_ESN_VAL = 23;

/**
 * Reads the SAs of a namespace with their keys. The product's decoder never returns keys, so this has its own.
 */
export function readKeyedSas(netns: string): KeyedSa[] {
  using namespace = openNamespace(netns);
  const socket = openNetlinkSocket({ family: "xfrm", namespace });
  try {
    const request = new Uint8Array(16);
    const view = new DataView(request.buffer);
    view.setUint32(0, request.length, true);
    view.setUint16(4, XFRM_MSG_GETSA, true);
    view.setUint16(6, NLM_F_REQUEST_DUMP, true);
    view.setUint32(8, 1, true);
    socket.send(request);
    const sas: KeyedSa[] = [];
    for (;;) {
      const datagram = socket.receive();
      assert(datagram !== null, "a dump is answered to its end");
      for (const { type, payload } of decodeMessages(datagram)) {
        if (type === NLMSG_DONE) return sas;
        const sa = type === XFRM_MSG_NEWSA ? readSa(payload) : null;
        if (sa !== null) sas.push(sa);
      }
    }
  } finally {
    socket.close();
  }
}

/** Null for a larval SA: the kernel makes one for each ACQUIRE, and it has no key. */
function readSa(payload: Uint8Array): KeyedSa | null {
  const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
  const family = view.getUint16(212, true);
  const address = (at: number) =>
    family === AF_INET
      ? payload.subarray(at, at + 4).join(".")
      : toHex(payload.subarray(at, at + 16));
  let key: string | null = null;
  let sequence: bigint | null = null;
  for (let at = SA_BYTES; at + 4 <= payload.length;) {
    const length = view.getUint16(at, true);
    if (length < 4) break;
    const type = view.getUint16(at + 2, true) & 0x3fff;
    // struct xfrm_algo_aead: name 64, key bits 4, ICV bits 4, key.
    if (type === XFRMA_ALG_AEAD) {
      const bytes = view.getUint32(at + 4 + 64, true) / 8;
      key = toHex(payload.subarray(at + 4 + 72, at + 4 + 72 + bytes));
    }
    // struct xfrm_replay_state_esn: bmp_len, oseq, seq, oseq_hi, seq_hi, window.
    if (type === XFRMA_REPLAY_ESN_VAL) {
      const wide = (low: number, high: number) =>
        (BigInt(view.getUint32(at + 4 + high, true)) << 32n) |
        BigInt(view.getUint32(at + 4 + low, true));
      const [sent, received] = [wide(4, 12), wide(8, 16)];
      sequence = sent > received ? sent : received;
    }
    at += (length + 3) & ~3;
  }
  if (key === null) return null;
  const id = { from: address(80), to: address(56), spi: view.getUint32(72) };
  return { ...id, key, sequence: sequence ?? 0n, esn: sequence !== null };
}

/** A key on one host. */
interface Entry {
  readonly what: string;
  sequence: bigint;
  /** Number of installations that the monitor has reported. */
  installs: number;
}

let monitors = 0;

/**
 * Records the keys of the hosts that it watches. It runs `ip xfrm monitor`, which misses nothing and is a listener
 * for ACQUIRE. It also reads all SAs every half second.
 */
export class KeyLedger {
  readonly #hosts = new Map<
    string,
    { readonly host: KeyPlace; readonly file: string; readonly process: TestProcess }
  >();
  readonly #monitors = new Set<TestProcess>();
  /** By host, what the monitors of its earlier boots have printed. */
  readonly #earlier = new Map<string, string>();
  /** By host and key. */
  readonly #entries = new Map<string, Entry>();
  /** By key: its SA, which must be the same on all hosts. */
  readonly #meanings = new Map<string, string>();
  readonly #faults = new Set<string>();
  readonly #sampling: Promise<void>;
  #active = true;
  #samples = 0;
  readonly #firstAddresses = new Map<string, string>();

  constructor() {
    this.#sampling = this.#sampleOften();
  }

  /** Resolves when the monitor of the host works. */
  async watch(host: KeyPlace): Promise<void> {
    const file = `/run/xfrm-monitor-${monitors++}`;
    // Without `aevent`: after replay states were set by hand, there is one for each packet.
    const process = host.spawn([
      "sh",
      "-c",
      `exec stdbuf -oL ip xfrm monitor acquire expire SA policy >${file} 2>&1`,
    ], {
      output: "null",
    });
    this.#monitors.add(process);
    this.#hosts.set(host.name, { host, file, process });
    // A policy without an effect shows that the monitor works.
    const sign = "src 127.9.9.9/32 dst 127.9.9.9/32 dir fwd";
    await waitFor(`ip xfrm monitor on ${host.name}`, async () => {
      await host.exec(
        "sh",
        "-c",
        `ip xfrm policy add ${sign} action allow; ip xfrm policy delete ${sign}`,
      );
      return Deno.readTextFileSync(host.path(file)).includes("127.9.9.9");
    });
    this.sample();
  }

  /** Reads the SAs of all hosts now. Call it before and after an action that may replace SAs. */
  sample(): void {
    for (const [name, { host }] of this.#hosts) {
      for (const sa of readKeyedSas(host.netns)) this.#enter(name, sa);
    }
    this.#samples++;
  }

  /** Remembers the keys of a host through its boot. `reboot` returns the new machine, on which no agent runs yet. */
  async outlast(host: KeyPlace, reboot: () => Promise<KeyPlace>): Promise<void> {
    this.retire(host);
    await this.watch(await reboot());
  }

  /** Remembers the keys of a host that is about to stop. A later host of its name must not install one of them. */
  retire(host: KeyPlace): void {
    this.sample();
    this.#earlier.set(host.name, this.#outputOf(host.name));
    this.#monitors.delete(this.#hosts.get(host.name)?.process ?? assert.fail());
    this.forget(host);
  }

  /** Says that both addresses are of one host. During its move, the two ends of an SA may each have a different one. */
  sameHost(first: string, later: string): void {
    this.#firstAddresses.set(later, first);
  }

  /** Stops watching a host, because an attacker will use it. */
  forget(host: KeyPlace): void {
    this.#hosts.delete(host.name);
  }

  /** All keys that a host has had, in hex. */
  keysOf(host: KeyPlace): string[] {
    this.sample();
    this.#readMonitors();
    const prefix = `${host.name} `;
    return [...this.#entries.keys()].filter((name) => name.startsWith(prefix)).map((name) =>
      name.slice(prefix.length)
    );
  }

  /** Number of times that the kernel of a host has requested a missing SA. */
  acquires(host: KeyPlace): number {
    return this.#outputOf(host.name).split("\n").filter((line) => line.startsWith("acquire"))
      .length;
  }

  /** Asserts that every key was used only once. Returns the number of keys. */
  check(): number {
    this.sample();
    this.#readMonitors();
    assert.deepEqual([...this.#faults], []);
    return this.#meanings.size;
  }

  /** Does the same as {@linkcode KeyLedger.check}, asserts that the monitors still run, and ends them. */
  async close(): Promise<number> {
    this.#active = false;
    await this.#sampling;
    try {
      for (const monitor of this.#monitors) await monitor.pid();
      return this.check();
    } finally {
      for (const monitor of this.#monitors) await monitor.kill().catch(() => {});
      await Promise.all([...this.#monitors].map(({ status }) => status));
    }
  }

  async #sampleOften(): Promise<void> {
    while (this.#active) {
      try {
        this.sample();
      } catch (error) {
        // The hosts may be gone because the test has ended. Otherwise `check` reports this.
        this.#faults.add(`the SAs of the hosts cannot be read: ${error}`);
        return;
      }
      await pause(SAMPLE_MS);
    }
  }

  #enter(host: string, sa: KeyedSa): void {
    const what = `${sa.from} > ${sa.to} SPI ${sa.spi.toString(16)}`;
    this.#mean(sa.key, what);
    const entry = this.#entries.get(`${host} ${sa.key}`) ??
      { what, sequence: sa.sequence, installs: 0 };
    this.#entries.set(`${host} ${sa.key}`, entry);
    if (sa.sequence < entry.sequence) {
      this.#fault(host, sa.key, `${what} went back from ${entry.sequence} to ${sa.sequence}`);
    }
    entry.sequence = sa.sequence;
  }

  #mean(key: string, sa: string): void {
    const what = sa.split(" ").map((word) => this.#firstAddresses.get(word) ?? word).join(" ");
    const before = this.#meanings.get(key);
    this.#meanings.set(key, what);
    if (before !== undefined && before !== what) {
      this.#faults.add(`the key ${nameOf(key)} belongs to ${before} and to ${what}`);
    }
  }

  #fault(host: string, key: string, what: string): void {
    this.#faults.add(`${host}, key ${nameOf(key)}: ${what}`);
  }

  #outputOf(name: string): string {
    const { host, file } = this.#hosts.get(name) ?? assert.fail(`${name} is not watched`);
    const earlier = this.#earlier.get(name) ?? "";
    try {
      return earlier + Deno.readTextFileSync(host.path(file));
    } catch {
      return earlier;
    }
  }

  /** Reads the whole output each time, because its last lines may have been incomplete before. */
  #readMonitors(): void {
    for (const entry of this.#entries.values()) entry.installs = 0;
    for (const name of this.#hosts.keys()) {
      const output = this.#outputOf(name);
      if (/receive error|terminated/.test(output)) {
        this.#faults.add(`${name}: the monitor has missed changes`);
      }
      for (const { change, what, key } of parseMonitor(output)) {
        if (change === "Deleted" || change === "Expired") continue;
        this.#mean(key, what);
        const entry = this.#entries.get(`${name} ${key}`) ?? { what, sequence: 0n, installs: 0 };
        this.#entries.set(`${name} ${key}`, entry);
        if (++entry.installs > 1) this.#fault(name, key, `${what} was installed twice`);
      }
    }
  }
}

/** Reads the changes of SAs with a key from the output of `ip xfrm monitor`. */
function* parseMonitor(text: string) {
  const pattern =
    /^(Deleted |Updated |Expired )?src (\S+) dst (\S+)\n\s+proto esp spi 0x([0-9a-f]+)[^\n]*\n(?:[ \t]+[^\n]*\n)*?[ \t]+aead \S+ 0x([0-9a-f]+)/gm;
  for (const [, change = "", from, to, spi = "", key = ""] of text.matchAll(pattern)) {
    yield {
      change: change.trim(),
      what: `${from} > ${to} SPI ${Number.parseInt(spi, 16).toString(16)}`,
      key,
    };
  }
}

/** A name for a key that does not reveal it. */
function nameOf(key: string): string {
  return createHash("sha256").update(key).digest("hex").slice(0, 8);
}

function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
