import assert from "node:assert/strict";
import type { OperatorRole } from "../../../src/base/mod.ts";
import type { LoginFacts } from "../../../src/clients/login/mod.ts";
import type { OperatorCreated } from "../../../src/protocol/schema/mod.ts";
import type { CommandOutput } from "../hosts.ts";
import { AGENT, type ClusterHost } from "./cluster.ts";

const HOMES = "/run/homes";

/** A user without root, with a home of its own on a host. */
export class User {
  readonly host: ClusterHost;
  readonly name: string;

  constructor(host: ClusterHost, name: string) {
    this.host = host;
    this.name = name;
  }

  /** Lets users run the program on a host. They share the place into which it unpacks itself. */
  static async prepare(host: ClusterHost): Promise<void> {
    await host.sh(
      `mkdir ${HOMES} && mount -t tmpfs -o uid=65534 none ${HOMES} && install ${AGENT} ${HOMES}/program &&
        ln -s program ${HOMES}/agent`,
    );
  }

  /** A command line of the program, as this user. */
  command(...args: readonly string[]): string[] {
    return this.#asUser(`${HOMES}/program`, ...args);
  }

  /** Runs a shell script that must succeed, with `agent` on its path; returns its output. */
  sh(script: string): Promise<string> {
    const path = `PATH=${HOMES}:/usr/bin:${Deno.env.get("PATH")}`;
    return this.host.lab.exec(...this.#asUser(path, `TMPDIR=${HOMES}`, "sh", "-c", script));
  }

  #asUser(...args: readonly string[]): string[] {
    return [
      ...["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "env", "-i", "-C", HOMES],
      ...[
        `HOME=${HOMES}/${this.name}`,
        `XDG_CACHE_HOME=${HOMES}/cache`,
        ...args,
      ],
    ];
  }

  /** Runs the program; it may fail. */
  agent(...args: readonly string[]): Promise<CommandOutput> {
    return this.host.lab.output(this.command(...args));
  }

  /** Runs the program, which must succeed; returns its output. */
  must(...args: readonly string[]): Promise<string> {
    return this.host.lab.exec(...this.command(...args));
  }

  /** Is added on a manager, and logs in there. */
  async logIn(
    manager: ClusterHost,
    role: OperatorRole,
    ...more: readonly string[]
  ): Promise<LoginFacts & OperatorCreated> {
    const added = JSON.parse(
      await manager.must("operator", "add", this.name, "--role", role, "--json", ...more),
    );
    assert.match(added.loginCommand, /^agent login \S+ --token AGTOP-1-/);
    return {
      ...added,
      ...JSON.parse(await this.must("login", manager.address, "--token", added.token, "--json")),
    };
  }
}
