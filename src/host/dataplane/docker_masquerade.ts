/** Docker's containers leave the host by Docker's own NAT. `nft flush ruleset` removes that, and only a start of dockerd brings it back. */
import { existsSync, readFileSync } from "node:fs";
import { hasDockerMasquerade, type Host, watchDockerMasquerade } from "../../kernel/mod.ts";
import type { DockerMasquerade } from "../mod.ts";

const PID_FILE = "/run/docker.pid";

/** Reads the kernel at each call. */
export function dockerMasqueradeOf(host: Host): DockerMasquerade {
  return {
    isLost: () => hasLostMasquerade(host),
    watch: (onChange) => watchDockerMasquerade(host, onChange),
  };
}

/** False also if that cannot be told, or if dockerd leaves the firewall to the administrator. */
function hasLostMasquerade(host: Host): boolean {
  try {
    return !hasDockerMasquerade(host) && managesFirewall();
  } catch {
    return false;
  }
}

function managesFirewall(): boolean {
  const flags = readFileSync(`/proc/${readFileSync(PID_FILE, "utf8").trim()}/cmdline`, "utf8");
  if (/--iptables=(false|f|0)\0/i.test(flags)) return false;
  const [, path = "/etc/docker/daemon.json"] = /--config-file[=\0]([^\0]+)/.exec(flags) ?? [];
  return !existsSync(path) || !/"iptables"\s*:\s*false/.test(readFileSync(path, "utf8"));
}
