// needs: root netns nft
/** The tables of a trace on a kernel before 5.13, which lets no socket own a table. */
import assert from "node:assert/strict";
import { newId } from "../../src/base/mod.ts";
import { RunDirectory } from "../../src/host/files/mod.ts";
import { MachineHost } from "../../src/host/machine/mod.ts";
import { Tracer } from "../../src/host/trace/mod.ts";
import type { Namespace } from "../../src/kernel/mod.ts";
import type { Transport } from "../../src/lib/netlink/mod.ts";
import {
  createLogger,
  createNamespace,
  type NetworkNamespace,
  openNamespace,
  systemClock,
  systemRandom,
  Watcher,
} from "../../src/lib/sys/mod.ts";

/** The attribute `NFTA_TABLE_FLAGS` with `NFT_TABLE_F_OWNER`. */
const OWNED = Buffer.from("0800020000000002", "hex");

/** A host whose only namespace is that of the test. Its kernel is sent a flag that it does not know in the place of that one. */
class OldHost extends MachineHost {
  readonly #path: string;

  constructor(watcher: Watcher, namespace: NetworkNamespace) {
    super(watcher, { open: () => null });
    this.#path = `/proc/${Deno.pid}/fd/${namespace.fd}`;
  }

  override openHostNamespace(): Namespace {
    return openNamespace(this.#path);
  }

  override openNamed(): null {
    return null;
  }

  override openNftTransport(namespace: Namespace): Transport {
    const transport = super.openNftTransport(namespace);
    const send = transport.sendOffThread.bind(transport);
    transport.sendOffThread = (datagram) => {
      const bytes = Buffer.from(datagram);
      // The table is the first request, after the beginning of the batch.
      const at = bytes.subarray(0, 100).indexOf(OWNED);
      if (at >= 0) bytes[at + 4] = 0x40;
      return send(bytes);
    };
    return transport;
  }

  async tables(): Promise<string> {
    const args = [`--net=${this.#path}`, "nft", "list", "ruleset"];
    const { success, stdout } = await new Deno.Command("nsenter", { args }).output();
    assert(success);
    return new TextDecoder().decode(stdout);
  }
}

Deno.test("a table that no socket can own goes with its trace, or when the next agent starts", async () => {
  await using watcher = new Watcher();
  using namespace = createNamespace();
  const host = new OldHost(watcher, namespace);
  const directory = Deno.makeTempDirSync();
  const [traceId, networkId] = [newId(systemRandom), newId(systemRandom)];
  const start = () =>
    new Tracer({
      host,
      agent: {
        record: { nodeId: "self" },
        connected: true,
        projection: () => ({ networks: [{ id: networkId, name: "shop", endpoints: [] }] }),
        targetOf: () => null,
      },
      farPaths: { list: () => null },
      files: new RunDirectory(directory),
      clock: systemClock,
      random: systemRandom,
      logger: createLogger({ level: "error" }),
    });
  const probe = { protocol: "icmp", destination: "10.64.0.3", port: 0, firstPort: 61_024, tag: 7 };
  const watch = { probe, networkId, source: null, target: null, peerId: null };
  const first = start();
  try {
    for (const end of [() => first.obey({ traceId, step: "end" }), start]) {
      const { problem, places } = await first.obey({ traceId, step: "watch", watch });
      assert.deepEqual([problem, places.map(({ blindness }) => blindness)], [null, [null]]);
      assert.match(
        await host.tables(),
        /^table inet agent_trace_\w+ \{\n\tchain [^]*meta nftrace set 1/,
      );
      await end();
      assert.equal(await host.tables(), "");
      assert.deepEqual([...Deno.readDirSync(directory)], []);
    }
  } finally {
    await first.close();
    Deno.removeSync(directory, { recursive: true });
  }
});
