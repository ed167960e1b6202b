import { isReadOnly } from "../../lib/layout/mod.ts";
import { Connection, setLink } from "../../lib/netlink/mod.ts";
import {
  createNamedNamespace,
  deleteNamedNamespace,
  identifyNamedNamespace,
  namedNamespacePath,
  type NetworkNamespace,
  openNetlinkSocket,
  readSysctls,
  writeSysctl,
} from "../../lib/sys/mod.ts";
import type { NamedWorkload } from "../../model/mod.ts";
import { isThere, readIfThere, removeIfEmpty, removeIfThere } from "../files/mod.ts";
import { withoutResolved } from "./nsswitch.ts";

/**
 * Settings that make a workload a host, not a router: a new namespace inherits IPv4 forwarding from the
 * machine. A workload also ignores router advertisements, so others on its networks cannot give it a default
 * route. Interfaces that are added later begin with these settings.
 */
const HOST_SETTINGS = [
  ["net/ipv4/ip_forward", "0"],
  ["net/ipv4/conf/all/proxy_arp", "0"],
  ["net/ipv4/conf/default/proxy_arp", "0"],
  ["net/ipv6/conf/all/forwarding", "0"],
  ["net/ipv6/conf/default/accept_ra", "0"],
] as const;

/** First line of a named namespace's files. In `resolv.conf`, it also says that the namespace is ours. */
const MARK = "# `agent netns rm` removes this file.\n";

/** Makes a new namespace fit for a workload. */
export function prepareWorkload(namespace: NetworkNamespace): void {
  const found = readSysctls(namespace, HOST_SETTINGS.map(([name]) => name));
  for (const [name, value] of HOST_SETTINGS) {
    if (found.has(name)) writeSysctl(namespace, name, value);
  }
  // In a new namespace the loopback interface is down, and few programs expect that.
  const connection = new Connection(openNetlinkSocket({ family: "route", namespace }));
  connection.request(setLink("lo", { up: true }));
  connection.close();
}

/** The namespace of this name, in the places of ip-netns(8). @throws when a different program has the name */
export function namedWorkload(name: string): NamedWorkload {
  const path = namedNamespacePath(name);
  const directory = `/etc/netns/${name}`;
  const file = `${directory}/resolv.conf`;
  const nsswitch = `${directory}/nsswitch.conf`;
  const removeNsswitch = () => readIfThere(nsswitch)?.startsWith(MARK) && removeIfThere(nsswitch);
  const exists = () => identifyNamedNamespace(name) !== null;
  const text = readIfThere(file);
  // A power cut can leave the file empty.
  if (text ? !text.startsWith(MARK) : exists()) {
    throw new Error(`${text ? file : path} exists, but was not created by \`agent netns add\``);
  }
  const setResolvConf = (lines: string) =>
    Deno.writeTextFileSync(file, MARK + lines, { mode: 0o644 });
  return {
    path,
    hasNscd: isThere("/run/nscd/socket"),
    exists,
    setResolvConf,
    create() {
      if (exists()) {
        throw new Error(`${path} already exists. Remove it with \`agent netns rm ${name}\``);
      }
      if (isReadOnly(directory)) {
        throw new Error("/etc/netns is read-only. Mount a tmpfs there, or use `agent exec`");
      }
      Deno.mkdirSync(directory, { recursive: true });
      setResolvConf("");
      // The host's file may have changed since an earlier boot. A power cut can leave ours empty.
      removeNsswitch();
      const sources = withoutResolved(readIfThere("/etc/nsswitch.conf") ?? "");
      if (sources !== null && !readIfThere(nsswitch)) {
        Deno.writeTextFileSync(nsswitch, MARK + sources, { mode: 0o644 });
      }
      createNamedNamespace(name, prepareWorkload).close();
    },
    remove() {
      deleteNamedNamespace(name);
      removeIfThere(file);
      removeNsswitch();
      removeIfEmpty(directory);
    },
  };
}
