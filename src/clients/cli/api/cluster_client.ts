import { DEFAULT_DIRECTORIES, StateLocation } from "../../../lib/layout/mod.ts";
import type { Logins } from "../../login/mod.ts";
import { CommandError } from "../errors.ts";
import { EXIT_CODES } from "../exit.ts";
import type { Ports } from "../ports.ts";
import { socketPath } from "./api_caller.ts";
import { AgentClient } from "./client.ts";

/** Name of a login for which the user has chosen none. */
export const DEFAULT_LOGIN = "default";

/**
 * The client for a command about the cluster, not about this host. It uses the first of these:
 *
 * 1. the socket in a run directory that is not the default;
 * 2. the login that `AGENT_CLUSTER` names;
 * 3. this host's socket, if the user can see it or the host's membership;
 * 4. the user's only login, or the default one.
 */
export async function clusterClient(ports: Ports, runDir: string): Promise<AgentClient> {
  const isNamed = namedLogin(ports) !== undefined;
  const isLocal = runDir !== DEFAULT_DIRECTORIES.runDir ||
    (!isNamed && prefersLocalAgent());
  if (isLocal) return localClient(ports, runDir);
  if (!isNamed && !mayHaveLogin(ports)) return new AgentClient(runDir);
  const logins = await loadLogins(ports);
  if (!isNamed && logins.names().length === 0) return new AgentClient(runDir);
  const session = logins.open(chooseLogin(logins, namedLogin(ports)));
  return new AgentClient(runDir, async ({ target, ...request }) => {
    const answer = await session.send({ ...request, path: target }).catch(throwAsCommand);
    return { status: answer.status, body: answer.text() };
  });
}

/** A job that runs as root on a worker may expect its login to be used. */
function localClient(ports: Ports, runDir: string): AgentClient {
  const agent = new AgentClient(runDir);
  if (runDir === DEFAULT_DIRECTORIES.runDir && mayHaveLogin(ports)) {
    agent.workerAdvice =
      `To use your login instead, set AGENT_CLUSTER to its name, such as ${DEFAULT_LOGIN}`;
  }
  return agent;
}

/** Whether commands ask this host's agent, unless `AGENT_CLUSTER` names a login. */
export function prefersLocalAgent(): boolean {
  return isVisible(socketPath(DEFAULT_DIRECTORIES.runDir)) || isMember();
}

/** Whether the user has ever logged in. It loads no code of logins. */
export function mayHaveLogin(ports: Ports): boolean {
  return isVisible(loginsDirectory(ports));
}

/** The login that the environment names. */
export function namedLogin(ports: Ports): string | undefined {
  return ports.process.environment().AGENT_CLUSTER || undefined;
}

/** The user's logins. Their code is large, so only an operator's machine loads it. */
export async function loadLogins(ports: Ports): Promise<Logins> {
  const directory = loginsDirectory(ports);
  if (directory === "") {
    throw new CommandError(
      EXIT_CODES.failed,
      "Cannot find the directory for logins. Set HOME or XDG_CONFIG_HOME",
    );
  }
  const { Logins } = await import("../../login/mod.ts");
  return new Logins(directory);
}

/** The name of an existing login. @throws {CommandError} */
export function chooseLogin(logins: Logins, named: string | undefined): string {
  const names = logins.names();
  const name = named ?? (names.length === 1 ? names[0] : undefined) ?? DEFAULT_LOGIN;
  if (names.includes(name)) return name;
  throw new CommandError(
    EXIT_CODES.failed,
    names.length === 0
      ? "You are not logged in. Run `agent operator add NAME` on a manager to get a login command"
      : `There is no login "${name}". Set AGENT_CLUSTER to one of ${names.join(", ")}`,
  );
}

/** Gives the failure of a login its exit code. */
export async function throwAsCommand(error: unknown): Promise<never> {
  const { LoginError } = await import("../../login/mod.ts");
  if (!(error instanceof LoginError)) throw error;
  throw new CommandError(EXIT_CODES[error.code], error.message, { cause: error });
}

/** Empty for a user without a home. */
function loginsDirectory(ports: Ports): string {
  const { XDG_CONFIG_HOME: config, HOME: home } = ports.process.environment();
  if (config) return `${config}/agent`;
  return home ? `${home}/.config/agent` : "";
}

/** After a reboot, a member whose agent does not start has no socket. Its root must not get a different cluster. */
function isMember(): boolean {
  return isVisible(`${new StateLocation().find()}/node.json`);
}

function isVisible(path: string): boolean {
  try {
    Deno.statSync(path);
    return true;
  } catch {
    return false;
  }
}
