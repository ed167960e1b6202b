/** What people type out of habit from Docker and other tools, and what holds here. */

const NOT_NEEDED = "This option is not needed";

const OF_WORKLOADS: Readonly<Record<string, string>> = {
  "-i -t --interactive --tty": "The command always uses this terminal, so omit this option",
  "--rm": "The endpoint is always removed when its workload exits, so omit this option",
  "-d --detach":
    "The command runs in the foreground. Start it as a service, or end the line with &",
  "-e --env": "The command inherits the environment. Set the variable before `agent`",
  "-v --volume -w --workdir -u --user": "The command inherits this shell's file system and user",
  "-P --publish-all": "Specify each port with --publish",
  "--net": "Use --network instead",
  "--alias --net-alias": "Use --network-alias instead",
  "--hostname": "Use --name to set the workload's DNS name",
};

const OF_MEMBERS: Readonly<Record<string, string>> = {
  "--advertise-addr --listen-addr": "Use --advertise instead",
  "--data-path-addr": "Use --vtep instead",
};

/** By command, then by options with a space between them. `agent` stands for all commands. */
const OPTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "agent": {
    "--format --output -q --quiet --filter":
      "Use --json, and choose the fields with a tool such as jq",
  },
  "agent network create": {
    "--ipam-driver": "Every network is a cluster-wide overlay, so omit this option",
    "--gateway --aux-address":
      "The subnet's first address is reserved for the agent. Use --ip-range to keep other addresses free",
    "--ingress": `${NOT_NEEDED}. --publish with mode=ingress works on any network`,
  },
  "agent exec": OF_WORKLOADS,
  "agent netns add": OF_WORKLOADS,
  "agent attachment add": OF_WORKLOADS,
  "agent init": {
    ...OF_MEMBERS,
    "--default-addr-pool": "Use --pool instead",
    "--autolock": "Run `agent autolock enable` afterwards",
    "--cert-expiry": "Run `agent settings set certificate-validity=DURATION` afterwards",
  },
  "agent join": OF_MEMBERS,
  "agent node update": {
    "--label-add": "Use --label instead",
    "--label-rm": "Use --rm-label instead",
    "--role": "Use `agent node promote` or `demote`",
  },
  "agent token create": { "--ttl --expires": "Use --lifetime instead" },
  "agent operator add": { "--ttl --lifetime": "Use --expires instead" },
};

const TO_JOIN =
  "To add a host, run `agent token create`, then run the printed command on that host";
const TO_ATTACH =
  "Use `agent exec` for a command, `agent attachment add` for a process or a namespace, or `agent docker enable`";

/** By group, then by words with a space between them: what does that here, in a different group. */
const ELSEWHERE: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "agent": {
    "restore": "On a fresh host, run `agent init --restore FILE`",
    "recover": "On a surviving manager, run `agent init --recover`",
    "hosts nodes": "`agent node ls` lists the hosts with their sites",
    "sites": "`agent site ls` lists the sites",
    "ps workload workloads":
      "`agent attachment ls` lists this host's workloads, and `agent endpoint ls` those of all hosts",
    "stack":
      "The agent does not start workloads. Start them with Docker, Podman, systemd or `agent exec`",
    "upgrade": "Run the new binary's `install` command, then `systemctl restart agent`",
    "logs log": "Run `journalctl -u agent`; without systemd, read agent.log in the state directory",
    "policy acl": "Use `agent rule` to control which workloads can connect",
    "attach connect": TO_ATTACH,
  },
  "agent network": {
    "attach connect": TO_ATTACH,
    "detach disconnect": "Use `agent attachment rm`, or `agent host detach` for the host itself",
  },
  "agent host": {
    "add create join": `${TO_JOIN}. \`agent host attach\` puts this host on a network`,
    "inspect update promote demote": "Use `agent node` to manage the cluster's hosts",
    "rm remove":
      "`agent node rm` removes a host from the cluster, and `agent host detach` takes this one off a network",
  },
  "agent node": { "add create join": TO_JOIN },
  "agent endpoint": { "inspect show": "`agent endpoint ls --json` shows all fields" },
};

/** Other tools' words for commands, and ours that may be meant. */
const COMMANDS: Readonly<Record<string, string>> = {
  "list ps": "ls",
  "remove delete del prune": "rm",
  "show get describe": "inspect ls status",
  "new": "add create",
  "set edit rename": "update",
  "update": "set",
  "info": "status",
  "config": "settings",
  "join-token": "token",
  "swarm": "init",
};

/** What to do instead of an option that this command lacks; undefined if it is none of a known habit. */
export function adviceOnOption(command: string, option: string): string | undefined {
  return meaningsOf({ ...OPTIONS["agent"], ...OPTIONS[command] }, option)[0];
}

/** Where to find what a word asks of a group that lacks it; undefined if it is none of a known habit. */
export function adviceOnCommand(group: string, word: string): string | undefined {
  return meaningsOf(ELSEWHERE[group] ?? {}, word)[0];
}

/** Our commands that a word of a different tool may stand for. */
export function commandsLike(word: string): readonly string[] {
  return meaningsOf(COMMANDS, word).flatMap((names) => names.split(" "));
}

function meaningsOf(table: Readonly<Record<string, string>>, word: string): string[] {
  return Object.entries(table).filter(([words]) => words.split(" ").includes(word)).map((
    [, meaning],
  ) => meaning);
}
