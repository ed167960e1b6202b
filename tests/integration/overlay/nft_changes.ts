import { pause } from "../../lab/cluster/wait.ts";
import { run } from "./overlay_lab.ts";

/** The lines that `nft monitor` prints for a named namespace while `during` runs. */
export async function nftChanges(netns: string, during: () => Promise<unknown>): Promise<string[]> {
  const monitor = new Deno.Command("ip", {
    args: ["netns", "exec", netns, "stdbuf", "-oL", "nft", "monitor"],
    stdout: "piped",
  }).spawn();
  let said = "";
  const reading = (async () => {
    for await (const text of monitor.stdout.pipeThrough(new TextDecoderStream())) said += text;
  })();
  // It prints nothing when it begins to listen. Before that it reads the ruleset, and begins again at each change.
  const mark = async (name: string) => {
    for (let pauseMs = 20; !said.includes(`delete table ip ${name}`); pauseMs *= 2) {
      await run(`ip netns exec ${netns} nft 'add table ip ${name}; delete table ip ${name}'`);
      await pause(pauseMs);
    }
  };
  try {
    await mark("monitor_begins");
    await during();
    await mark("monitor_ends");
  } finally {
    monitor.kill();
    await Promise.all([reading, monitor.status]);
  }
  return said.split("\n").filter((line) => /^\w/.test(line) && !line.includes(" ip monitor_"));
}
