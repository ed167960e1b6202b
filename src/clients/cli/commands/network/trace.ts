import { quote } from "../../../../base/mod.ts";
import type { Trace, TraceRequest } from "../../../../model/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { argument, command, flag, optionalArgument, type Value } from "../../command.ts";
import { RefusedError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client } from "../../options.ts";
import { print } from "../../print.ts";
import { formatFacts } from "../../table.ts";
import { MARKS } from "../host/notice_text.ts";

function end(metavar: string): Value<string> {
  const read = (text: string) => {
    if (text === "") throw new SyntaxError("the name is empty");
    const [, name, port] = /^(?!host:|name:|device:)([^:]+):([0-9]+)$/.exec(text) ?? [];
    if (port === undefined) return text;
    throw new SyntaxError(`the port is a separate argument. Use ${name} ${port}`);
  };
  return { metavar, read };
}

const service: Value<Pick<TraceRequest, "port" | "protocol">> = {
  metavar: "PORT",
  read: (text) => {
    const [, digits, name] = /^([0-9]{1,5})(?:\/(tcp|udp))?$/.exec(text.toLowerCase()) ?? [];
    const port = Number(digits);
    if (port >= 1 && port <= 65535) return { port, protocol: name === "udp" ? "udp" : "tcp" };
    throw new SyntaxError(
      `${quote(text)} is not a port such as 5432 or 53/udp. For a ping, omit the port`,
    );
  },
};

/** `agent trace FROM TO [PORT]` */
export const trace = command("trace", {
  brief: "Explain why one workload cannot reach another.",
  description:
    "Acts as a client inside FROM: resolves the name, probes each address, and opens a " +
    "connection without sending data. The server can see this connection. No firewall is " +
    "opened for the trace.\n\n" +
    "The output shows how far the packets got, covering rules, routing, firewalls, the path " +
    "between the hosts, the listener, packet size and loss. It ends with the cause and a " +
    "suggested fix.\n\n" +
    "A worker can trace from its own workloads, even without a leader, but cannot see what " +
    "happens on other hosts. Exits with status 5 if the probe does not reach its target.",
  examples: [
    "agent trace web db 5432",
    "agent trace web.shop host:host2 8125/udp",
    "agent trace web 192.168.7.20",
  ],
  parameters: {
    ...client,
    ipv6: flag("--ipv6", "Resolve names to IPv6 addresses only."),
    probeOnly: flag(
      "--probe-only",
      "Only send probes: skip the connection, the DNS lookup and the loss measurement.",
    ),
    from: argument(
      end("FROM"),
      "Source: a workload's name or address, a pod's address, or host:HOSTNAME. web.shop " +
        "means the workload web on the network shop. For an external address, only ingress " +
        "rules are checked. For device:NAME, only its expiry, file, rules and last handshake are.",
    ),
    to: argument(
      end("TO"),
      "Target: same forms as FROM, a routed machine's address, or an external address. For an " +
        "external name, only egress rules are checked.",
    ),
    port: optionalArgument(
      service,
      "Target port, such as 5432 for TCP or 53/udp. If omitted, the probe is a ping.",
    ),
  },
  run: async (ports, { runDir, format, from, to, port, ipv6, probeOnly }) => {
    const agent = await clusterClient(ports, runDir);
    const found = await traceBy(agent, {
      from,
      to,
      ...port,
      ...(ipv6 && { ipv6 }),
      ...(probeOnly && { probeOnly }),
    });
    print(ports, format, found, () => formatTrace(found));
    return found.outcome === "reached" ? EXIT_CODES.ok : EXIT_CODES.notAsWanted;
  },
});

/** By the leader if the caller may ask it, and otherwise by this host alone. */
async function traceBy(agent: AgentClient, request: TraceRequest): Promise<Trace> {
  if (agent.isRemote) return await agent.trace(request);
  const { role, connected } = await agent.status();
  if (role !== "manager" || !connected) return await agent.traceAlone(request);
  try {
    return await agent.trace(request);
  } catch (error) {
    // The leader has just gone, or is of an earlier version.
    const isAlone = error instanceof RefusedError &&
      ["unavailable", "no-such-path"].includes(error.problem.code);
    if (!isAlone) throw error;
    return await agent.traceAlone(request);
  }
}

function formatTrace({ steps, summary, remedy }: Trace): string {
  const lines = formatFacts(
    steps.map(({ state, subject, text }) => [`${MARKS[state]} ${subject}`, text]),
  );
  return `${lines}\n${summary}\n${remedy === null ? "" : `→ ${remedy.where}: ${remedy.command}\n`}`;
}
