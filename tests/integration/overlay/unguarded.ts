import assert from "node:assert/strict";
import type { Transport } from "../../../src/lib/netlink/mod.ts";
import { TestHost } from "./overlay_host.ts";
import { type Lab, type LabNetwork, until } from "./overlay_lab.ts";

/** A host whose kernel has no netfilter, until its module is installed. */
class PoorHost extends TestHost {
  isPoor = true;

  override openNftTransport(...args: Parameters<TestHost["openNftTransport"]>): Transport {
    if (this.isPoor) throw new Error("no netfilter");
    return super.openNftTransport(...args);
  }
}

/**
 * The first host of a lab cannot guard a network: it refuses the network, has it when an operator allows that, refuses
 * it again when that is taken back, and guards it when the kernel can.
 *
 * @param network with the workloads `web` on the first host and `store`, 10.64.0.4, on the second
 * @param risk what can happen without the guard
 */
export async function unguarded(lab: Lab, network: LabNetwork, risk: RegExp): Promise<void> {
  for (const workload of ["web", "store"]) await lab.addWorkload(workload);
  await lab.apply([2], [network]);
  const host = new PoorHost(`/run/netns/${lab.host(1)}`, `${lab.prefix}-1-`, lab.watcher);
  const reconciler = lab.start(1, host);
  const { name } = network;
  const refused = async () => {
    reconciler.setDesired(lab.desired(1, [network]));
    const { problems: [problem], unguarded } = await reconciler.settled();
    assert.match(problem?.message ?? "", risk);
    assert.match(
      problem?.message ?? "",
      new RegExp(`network ${name}: .*\\(no netfilter\\).*update ${name} --allow-unguarded host1$`),
    );
    assert.deepEqual(unguarded, []);
    assert.ok(!await lab.reaches("web", "10.64.0.4"));
  };
  await refused();
  assert.ok(!lab.has(lab.sandbox(1, name)));

  const allowed = { ...network, unguarded: [1] };
  await lab.apply([1], [allowed]);
  const [shown, ...others] = reconciler.result.unguarded;
  assert.deepEqual([shown?.networkNames, others], [[name], []]);
  assert.match(shown?.reason ?? "", risk);
  await until("the network works", () => lab.reaches("web", "10.64.0.4"));
  assert.deepEqual(await reconciler.plan(), []);

  await refused();
  host.isPoor = false;
  await reconciler.plan();
  await lab.apply([1], [network]);
  assert.deepEqual(reconciler.result.unguarded, []);
  assert.match(await lab.in(lab.sandbox(1, name), "nft list ruleset"), /table netdev ep/);
  await until("the network works again", () => lab.reaches("web", "10.64.0.4"));
}
