// uses: ssh-keygen
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";

/** A key of the real `ssh-keygen`. */
export class Signer {
  readonly path = `${Deno.makeTempDirSync()}/key`;

  constructor(...options) {
    execFileSync("ssh-keygen", ["-q", "-N", "", "-f", this.path, "-t", "ed25519", ...options]);
  }

  get publicKey() {
    return Deno.readTextFileSync(`${this.path}.pub`);
  }

  get fingerprint() {
    return `${execFileSync("ssh-keygen", ["-lf", this.path])}`.split(" ")[1];
  }

  sign(text, ...options) {
    const args = ["-q", "-Y", "sign", "-n", "agent", "-f", this.path, ...options];
    return {
      text,
      signature: `${execFileSync("ssh-keygen", args, { input: text, stdio: "pipe" })}`,
    };
  }
}

export function hashOf(program) {
  return createHash("sha256").update(program).digest("hex");
}

/** The line of a program in `SHA256SUMS`. */
export function listOf(program, version, architecture = Deno.build.arch) {
  return `${hashOf(program)}  agent-${version}-linux-${architecture}\n`;
}
