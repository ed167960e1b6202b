import assert from "node:assert/strict";
import type { NetworkCheckView } from "../../../src/protocol/schema/mod.ts";
import type { ClusterHost } from "./cluster.ts";
import { waitFor } from "./wait.ts";

/** If a busy host begins too late, the pair is checked again about 10 seconds later. */
const NEXT_TURN_MS = 180_000;

/** The newest check of the network `shop` that the leader knows. */
export function newestCheck({ socket }: ClusterHost): Promise<NetworkCheckView> {
  return socket.get<NetworkCheckView>("/v1/networks/shop/check");
}

/** Waits until the two hosts of `shop` have checked each other because they are a new pair, and all is well. */
export async function newPairChecked(manager: ClusterHost): Promise<void> {
  const { cause, directions } = await waitFor(
    "the new pair to be checked",
    () => newestCheck(manager),
  );
  assert.deepEqual([cause, directions], ["new-pair", 2]);
  await waitFor(
    "both directions to pass",
    async () => (await newestCheck(manager)).passed === 2,
    NEXT_TURN_MS,
  );
}
