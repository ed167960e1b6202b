/** The values of the options of `agent service add`. The leader checks how they fit together. */
import type { ServicePort } from "../../../../model/mod.ts";
import type { ServiceRequest, ServiceView } from "../../../../protocol/schema/mod.ts";
import type { Value } from "../../command.ts";
import { integer } from "../../options.ts";
import { pairPorts, withinPortLimit } from "../../published_port.ts";

const number = integer("PORT", 1, 65535).read;

const PORT = /^(\d+)(?:-(\d+))?(?::(\d+)(?:-(\d+))?)?(?:\/(tcp|udp))?$/;

function readPort(text: string): ServicePort {
  const [, port, last, target, lastTarget, protocol] = PORT.exec(text.toLowerCase()) ?? [];
  if (port === undefined) {
    throw new SyntaxError(
      "expected a port (80 or 53/udp), a port with a target port (80:8080), a range " +
        "(10000-10100/udp), or all",
    );
  }
  if ((last ?? lastTarget) && target && (port !== target || last !== lastTarget)) {
    throw new SyntaxError("a port range cannot have a different target port");
  }
  return {
    protocol: protocol === "udp" ? "udp" : "tcp",
    port: number(port),
    ...(last !== undefined && { lastPort: number(last) }),
    ...(target !== undefined && last === undefined && { targetPort: number(target) }),
  };
}

export const servicePorts: Value<readonly ServicePort[]> = {
  metavar: "PORT[/udp]",
  read: (text) => {
    const [isAll, protocol] = /^all(?:\/(tcp|udp))?$/i.exec(text) ?? [];
    if (isAll === undefined) return [readPort(text)];
    return (protocol ? [protocol] : ["tcp", "udp"]).map((one) => readPort(`1-65535/${one}`));
  },
};

const INGRESS_PORTS = /^(\[::\]:)?(\d+(?:-\d+)?):(\d+(?:-\d+)?)(?:\/(tcp|udp))?$/;

export const ingressPorts: Value<Readonly<ServiceView["published"]>> = {
  metavar: "HOSTPORT:PORT[/udp]",
  read: (text) => {
    const [, ipv6, hostPorts, ports, protocol] = INGRESS_PORTS.exec(text.toLowerCase()) ?? [];
    const pairs = withinPortLimit(pairPorts(text, hostPorts, ports), "a service");
    if (pairs.length === 0) {
      throw new SyntaxError(
        "expected a host port and a service port from 1 to 65535, such as 8080:80, 5353:53/udp, " +
          "21100-21110:21100-21110, or [::]:8080:80 for IPv6 clients",
      );
    }
    return pairs.map((pair) => ({
      protocol: protocol === "udp" ? "udp" : "tcp",
      ...pair,
      ...(ipv6 !== undefined && { hostAddress: "::" }),
    }));
  },
};

export const serviceCheck: Value<NonNullable<ServiceRequest["check"]>> = {
  metavar: "CHECK",
  read: (text) => {
    const match = /^tcp(?::(\d+))?$/.exec(text) ?? /^https?:(\d+)?(\/(?!\/).*)$/.exec(text);
    if (match === null) {
      throw new SyntaxError(
        "expected tcp, tcp:PORT, http:/PATH or http:PORT/PATH (https also works)",
      );
    }
    const [, port, path] = match;
    return {
      ...(port !== undefined && { port: number(port) }),
      ...(path !== undefined && { path }),
      ...(text.startsWith("https") && { isHttps: true }),
    };
  },
};
