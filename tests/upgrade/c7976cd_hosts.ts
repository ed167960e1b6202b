// uses: c7976cd
/** Hosts of the lab that run the release c7976cd. */
import assert from "node:assert/strict";
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { releasedProgram } from "./rolling.ts";

/** The program of that release. */
export const OLD: string = await releasedProgram("c7976cd");

/** Founds a cluster of c7976cd on the first host. The others join, up to `managers` of all as managers. */
export async function formOld(hosts: readonly ClusterHost[], managers: number): Promise<void> {
  const [first, ...others] = hosts;
  assert.ok(first !== undefined);
  await first.lab.exec(OLD, "init");
  for (const [place, host] of others.entries()) {
    const { token } = await first.createToken({
      role: place + 1 < managers ? "manager" : "worker",
    });
    await host.lab.exec(OLD, "join", first.address, "--token", token);
  }
}
