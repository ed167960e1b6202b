// needs:
/**
 * How many instructions encrypted traffic takes, beside kernel WireGuard and Nebula. It boots one of Debian's kernels
 * twice, in an emulator that counts them: with AES instructions, and without. Instructions are not cycles.
 *
 * Usage: scripts/bench cost [--kernel stable|newest]
 *
 * @module
 */
import { parseArgs } from "node:util";
import { inGuest, kernelNamed } from "./cost/guest.ts";
import type { Costs } from "./cost/wiring.ts";

interface Report {
  readonly kernel: string;
  readonly rows: Readonly<Record<string, Costs>>;
  /** By case, whether a packet under the key of a different host has reached the workload. */
  readonly forgeries?: Readonly<Record<string, boolean>>;
}

const COLUMNS = [
  ["bulk4", "TCP byte, IPv4", 1],
  ["bulk6", "TCP byte, IPv6", 1],
  ["small4", "1000s per datagram, IPv4", 1000],
  ["small6", "1000s per datagram, IPv6", 1000],
] as const;

function print(title: string, { kernel, rows, forgeries = {} }: Report): void {
  const line = (name: string, cells: readonly string[]) =>
    console.log(name.padEnd(36) + cells.map((cell) => cell.padEnd(28)).join("").trimEnd());
  console.log(
    `\n${title}, Linux ${kernel}. Instructions: sender + receiver, and their ratio to WireGuard`,
  );
  line("", COLUMNS.map(([, heading]) => heading));
  for (const [name, costs] of Object.entries(rows)) {
    line(
      name,
      COLUMNS.map(([key, , unit]) => {
        const ratio = (costs[key][0] + costs[key][1]) /
          (rows.WireGuard[key][0] + rows.WireGuard[key][1]);
        return `${costs[key].map((one) => (one / unit).toFixed(1)).join(" + ")}  ${
          ratio.toFixed(2)
        }`;
      }),
    );
  }
  for (const [name, arrives] of Object.entries(forgeries)) {
    console.log(`forged ${name}: ${arrives ? "ARRIVES" : "dropped"}`);
  }
}

const { values } = parseArgs({ options: { kernel: { type: "string", default: "newest" } } });
const kernel = kernelNamed(values.kernel);
const withAes = await inGuest<Report>("with_aes.ts", { kernel, hasAes: true });
print("With AES instructions", withAes);
const withoutAes = await inGuest<Report>("without_aes.ts", { kernel, hasAes: false });
print("Without AES instructions", withoutAes);
console.log(JSON.stringify({ bench: "cost", with_aes: withAes, without_aes: withoutAes }));
