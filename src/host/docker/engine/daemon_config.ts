/** Reads those of dockerd's settings that its API does not show, from its command line and its configuration file. */
import { readFileSync } from "node:fs";
import * as z from "zod";
import { PID_FILE } from "./engine.ts";

const CONFIG_FILE = "/etc/docker/daemon.json";

const texts = z.record(z.string(), z.string());
const configFile = z.object({
  "dns": z.array(z.union([z.ipv4(), z.ipv6()])).catch([]),
  "iptables": z.boolean().catch(true),
  "ip-forward": z.boolean().catch(true),
  "firewall-backend": z.string().catch("iptables"),
  "default-network-opts": z.object({ bridge: texts }).catch({ bridge: {} }),
});

/** The settings under the names of `daemon.json`. What cannot be read has Docker's default. */
export function readDaemonConfig(): z.infer<typeof configFile> {
  const flags = readText(`/proc/${readText(PID_FILE).trim()}/cmdline`);
  const [, path = CONFIG_FILE] = /--config-file[=\0]([^\0]+)/.exec(flags) ?? [];
  const config = configFile.parse(parseObject(readText(path)));
  const [, backend] = /--firewall-backend[=\0]([^\0]+)/.exec(flags) ?? [];
  const options = flags.matchAll(/--default-network-opt[=\0]bridge=([^=\0]+)=([^\0]*)/g)
    .map(([, name, value]) => [name, value]);
  return {
    ...config,
    "iptables": config.iptables && !/--iptables=(false|f|0)\0/i.test(flags),
    "firewall-backend": backend ?? config["firewall-backend"],
    "default-network-opts": {
      bridge: { ...config["default-network-opts"].bridge, ...Object.fromEntries(options) },
    },
  };
}

function readText(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

/** dockerd accepts a byte order mark. */
function parseObject(text: string): object {
  try {
    return { ...JSON.parse(text.replace(/^\uFEFF/, "")) };
  } catch {
    return {};
  }
}
