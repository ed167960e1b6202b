import { espOf } from "../../tests/lab/traffic/frames.ts";
import type { UnderlayWatch } from "../../tests/lab/traffic/underlay_watch.ts";
import { hexDump, type Stage } from "./demo_stage.ts";

const MESSAGE = "The safe opens with 4711. READABLE-MARKER.";
const DISCARD_PORT = 9;

/** Sends a message to a workload of the encrypted network `shop` on host2, and shows what tcpdump has captured. */
export async function sendMessage(stage: Stage, watch: UnderlayWatch, ip: string): Promise<void> {
  const { demo, narrator, hosts: [, , three] } = stage;
  narrator.chapter("A message, and its packets on the wire");
  narrator.say("A workload on host3 sends a message to the one on host2, ten times:");
  const from = await watch.mark();
  const send = `ping -q -c 1 -W 10 ${ip} >/dev/null; ` +
    `for i in $(seq 10); do echo '${MESSAGE}' >/dev/udp/${ip}/${DISCARD_PORT}; done`;
  await demo.must(three, "agent", "exec", "shop", "--", "bash", "-c", send);
  const frames = (await watch.frames()).slice(from);
  const last = frames.filter((frame) => espOf(frame) !== null).at(-1);
  narrator.say(
    "One of the packets that tcpdump captured between the hosts (the right column is text):",
  );
  if (last !== undefined) narrator.output(hexDump(last));
  const { counts, leaks } = await watch.look(from);
  narrator.say(
    `Packets captured between the hosts: ${counts.esp} ESP, ` +
      `${counts.control} control plane (TLS), ${counts.neighbours} ARP or similar, ` +
      `${counts.cleartext} other.`,
  );
  narrator.check("the message left as ESP", counts.esp >= 10);
  narrator.check("no other packet carried the network's traffic", leaks.length === 0);
}
