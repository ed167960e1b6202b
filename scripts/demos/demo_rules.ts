import type { Stage } from "./demo_stage.ts";

/** The exit code of curl when no answer comes. */
const CURL_TIMEOUT = 28;

/** A closed network, whose one rule lets a connection through and stops a second. */
export async function rules({ demo, narrator, hosts: [one, two, three] }: Stage): Promise<void> {
  narrator.chapter("Network policy");
  narrator.say("This network denies all traffic unless a rule allows it.");
  await demo.must(one, "agent", "network", "create", "office", "--default", "deny");
  const { stderr } = await demo.quietly(two, "agent", "exec", "office", "--", "true");
  if (stderr.includes("cannot enforce rules")) {
    narrator.say("This kernel cannot enforce rules, so no host can use the network:");
    narrator.output(stderr);
    await demo.must(one, "agent", "network", "rm", "office");
    narrator.omit(
      "Network policy was not shown: this kernel has no connection tracking for bridges.",
    );
    return;
  }
  const on = (name: string) => ["agent", "exec", "office", "--name", name, "--"];
  // Without --bind, the server first asks the outside for the name of its host.
  demo.start(two, ...on("wiki"), ..."python3 -m http.server --bind wiki -d docs 80".split(" "));
  await demo.addressOf(one, "office", "wiki");
  narrator.say("Rules use names instead of addresses, so alice does not have to be running yet.");
  await demo.must(one, ..."agent rule add office --from alice --to wiki --port 80".split(" "));
  const fetch = ["curl", "--silent", "--fail", "--head", "http://wiki/"];
  const alice = await demo.type(
    three,
    ...on("alice"),
    ...fetch,
    "--retry",
    "9",
    "--retry-connrefused",
  );
  narrator.check("the rule lets alice through to the wiki", alice.status === 0);
  narrator.say("No rule allows bob, so he is blocked even on the wiki's own host.");
  const bob = await demo.type(two, ...on("bob"), ...fetch, "--connect-timeout", "2");
  narrator.check("bob's connection is blocked", bob.status === CURL_TIMEOUT);
  const list = await demo.must(one, "agent", "rule", "ls", "office");
  narrator.check(
    "the blocked connection is listed, with a rule that would allow it",
    /--from bob --to wiki/.test(list),
  );
}
