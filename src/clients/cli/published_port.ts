import type { PublishedPort, PublishRequest } from "../../model/mod.ts";
import { type Parameter, repeatedOption, type Value } from "./command.ts";
import { text } from "./options.ts";

const publishRequest: Value<PublishRequest> = {
  metavar: "[ADDRESS:]HOSTPORT:PORT[/udp][,mode=ingress]",
  read: (text) => {
    const [, hostAddress, hostPort, port, protocol = "tcp", mode = "host"] =
      /^(?:([0-9.]+):)?([0-9]{1,5}):([0-9]{1,5})(?:\/(tcp|udp))?(?:,mode=(host|ingress))?$/.exec(
        text,
      ) ?? [];
    if (!isPort(hostPort) || !isPort(port)) {
      throw new SyntaxError(
        `"${text}" is not [ADDRESS:]HOSTPORT:PORT[/udp][,mode=ingress], such as 8080:80; ports are 1 to 65535`,
      );
    }
    return {
      ...(mode === "ingress" ? { mode } : {}),
      protocol: protocol === "udp" ? "udp" : "tcp",
      ...(hostAddress === undefined ? {} : { hostAddress }),
      hostPort: Number(hostPort),
      port: Number(port),
    };
  },
};

/** `--publish`, `-p`. */
export const publish: Parameter<readonly PublishRequest[]> = {
  ...repeatedOption(
    "--publish",
    publishRequest,
    "A port of the host, or with mode=ingress of every host, that leads to a port of the workload; can be given " +
      "several times.",
  ),
  short: "p",
};

/** `--network-alias`. */
export const aliases: Parameter<readonly string[]> = repeatedOption(
  "--network-alias",
  text("NAME"),
  "A further name on NETWORK, which several workloads can have; can be given several times.",
);

/** `8080:80`, `127.0.0.1:5353:53/udp`, `8080:80,mode=ingress`: as `--publish` takes it. */
export function formatPort({ mode, protocol, hostAddress, hostPort, port }: PublishedPort): string {
  const address = hostAddress === null ? "" : `${hostAddress}:`;
  const options = `${protocol === "udp" ? "/udp" : ""}${mode === "ingress" ? ",mode=ingress" : ""}`;
  return `${address}${hostPort}:${port}${options}`;
}

function isPort(text: string | undefined): boolean {
  return Number(text) >= 1 && Number(text) <= 65_535;
}
