import type { TestHost } from "../../tests/lab/hosts.ts";
import { Pinger } from "../../tests/lab/traffic/pinger.ts";
import type { Stage } from "./demo_stage.ts";

/** Runs `action` while a workload of `shop` on `from` pings. Returns the number of lost pings. */
export async function underPing(
  { demo, narrator }: Stage,
  from: TestHost,
  address: string,
  action: () => Promise<void>,
): Promise<number> {
  const inShop = ["agent", "exec", "shop", "--"];
  narrator.command(from, [...inShop, "ping", "-i", "0.01", address, "&"]);
  // The count begins when both hosts know the new workload.
  const spawn = (ping: string) =>
    demo.spawn(from, ...inShop, "sh", "-c", `ping -q -c 1 -w 30 ${address}; exec ${ping}`);
  const pinger = await Pinger.start({ spawn }, address);
  await action();
  const { answered, lost } = await pinger.stop();
  narrator.say(`${answered} of ${answered + lost.length} pings were answered.`);
  return lost.length;
}
