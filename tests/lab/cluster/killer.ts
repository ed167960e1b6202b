// uses: strace
import assert from "node:assert/strict";
import type { ClusterHost } from "./cluster.ts";
import { pause, waitFor } from "./wait.ts";

/**
 * Runs an action of an agent, and stops the agent after each message that it sends with `sendto`. These are all its
 * netlink messages, and some others. Each time, `decide` gets the number of the message, from 1 on, and continues or
 * kills the agent. Returns the number of messages.
 */
export async function step(
  host: ClusterHost,
  action: () => Promise<unknown>,
  decide: (message: number) => "go on" | "kill",
): Promise<number> {
  const pid = host.agentPid();
  const machinePid = machinePidOf(host, pid);
  const tracer = host.lab.spawn([
    ...["strace", "-f", "-qq", "-o", "/dev/null", "-e", "trace=sendto"],
    ...["-e", "inject=sendto:signal=STOP:when=1+", "-p", `${pid}`],
  ]);
  let said = "";
  const reading = Promise.all([
    tracer.stdout.cancel(),
    (async () => {
      for await (const text of tracer.stderr.pipeThrough(new TextDecoderStream())) said += text;
    })(),
  ]);
  await waitFor("every thread of the agent to be traced", () => {
    if (threads(machinePid, /^TracerPid:\t0$/m) > 0) throw new Error(`a thread is not: ${said}`);
    return true;
  });
  let active = true;
  // A killed agent does not answer.
  const acting = action().catch(() => {}).finally(() => active = false);
  let messages = 0;
  while (active) {
    if (threads(machinePid, /^State:\t[^tTZ]/m) > 0) await pause(2);
    else if (decide(++messages) === "kill") {
      Deno.kill(machinePid, "SIGKILL");
      await waitFor("the agent to end", () => !host.processRuns(pid));
      break;
    } else {
      Deno.kill(machinePid, "SIGCONT");
      await pause(2);
    }
  }
  await acting;
  if (host.processRuns(pid)) {
    await tracer.kill("SIGINT").catch(() => {});
    await tracer.status;
    // A further message of the agent may have stopped it again.
    Deno.kill(machinePid, "SIGCONT");
  }
  await tracer.status;
  await reading;
  return messages;
}

/** Counts the threads of a process whose status matches. */
function threads(machinePid: number, status: RegExp): number {
  const task = `/proc/${machinePid}/task`;
  let count = 0;
  try {
    for (const { name } of Deno.readDirSync(task)) {
      if (status.test(Deno.readTextFileSync(`${task}/${name}/status`))) count++;
    }
  } catch {
    // A thread has just ended: the caller tries again.
    return Infinity;
  }
  return count;
}

/**
 * Converts the process number on a host to the one on the machine. Its namespace of processes tells the host: the agent
 * visits other network namespaces.
 */
function machinePidOf(host: ClusterHost, pid: number): number {
  const processes = Deno.readLinkSync(host.lab.path(`/proc/${pid}/ns/pid`));
  for (const { name } of Deno.readDirSync("/proc")) {
    if (!/^[0-9]+$/.test(name)) continue;
    try {
      const status = Deno.readTextFileSync(`/proc/${name}/status`);
      const isIt = new RegExp(`^NSpid:.*\\t${pid}$`, "m").test(status) &&
        Deno.readLinkSync(`/proc/${name}/ns/pid`) === processes;
      if (isIt) return Number(name);
    } catch {
      // It has ended.
    }
  }
  return assert.fail(`process ${pid} of ${host.name} runs`);
}
