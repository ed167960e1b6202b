/** The values of the options of `agent service add`. The leader checks how they fit together. */
import type { ServicePort } from "../../../../model/mod.ts";
import type { ServiceRequest, ServiceView } from "../../../../protocol/schema/mod.ts";
import type { Value } from "../../command.ts";
import { integer } from "../../options.ts";

const number = integer("PORT", 1, 65535).read;

const PORT = /^(\d+)(?:-(\d+))?(?::(\d+)(?:-(\d+))?)?(?:\/(tcp|udp))?$/;

function readPort(text: string): ServicePort {
  const [, port, last, target, lastTarget, protocol] = PORT.exec(text.toLowerCase()) ?? [];
  if (port === undefined) {
    throw new SyntaxError(
      "write a port as 80 or 53/udp, one with the replicas' port as 80:8080, a range as 10000-10100/udp, or all",
    );
  }
  if ((last ?? lastTarget) && target && (port !== target || last !== lastTarget)) {
    throw new SyntaxError("the replicas of a range listen on the same ports");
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

export const ingressPort: Value<ServiceView["published"][number]> = {
  metavar: "HOSTPORT:PORT[/udp]",
  read: (text) => {
    const [, ipv6, hostPort, port] = /^(\[::\]:)?(\d+):([^:-]+)$/.exec(text) ?? [];
    if (hostPort === undefined || port === undefined) {
      throw new SyntaxError(
        "write the hosts' port and the service's, as 8080:80 or 5353:53/udp, or as [::]:8080:80 for IPv6 clients",
      );
    }
    return {
      ...readPort(port),
      hostPort: number(hostPort),
      ...(ipv6 !== undefined && { hostAddress: "::" }),
    };
  },
};

export const serviceCheck: Value<NonNullable<ServiceRequest["check"]>> = {
  metavar: "CHECK",
  read: (text) => {
    const match = /^tcp(?::(\d+))?$/.exec(text) ?? /^https?:(\d+)?(\/(?!\/).*)$/.exec(text);
    if (match === null) {
      throw new SyntaxError(
        "write tcp, tcp:PORT, http:/PATH or http:PORT/PATH, or the same with https",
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
