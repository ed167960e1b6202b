import assert from "node:assert/strict";
import { formatPort, publish } from "./published_port.ts";

const read = (...texts: string[]) =>
  publish.read(texts).map(({ mode = "host", protocol = "tcp", hostAddress = null, ...ports }) =>
    formatPort({ mode, protocol, hostAddress, ...ports })
  ).join(" ");

for (
  const [text, clean] of [
    ["0.0.0.0:8080:80", "8080:80"],
    ["127.0.0.1:53:53/UDP", "127.0.0.1:53:53/udp"],
    ["8000-8002:9000-9002/udp", "8000:9000/udp 8001:9001/udp 8002:9002/udp"],
    ["[::]:8080:80,mode=ingress", "[::]:8080:80,mode=ingress"],
    ["[2001:DB8:0::1]:53:53/udp", "[2001:db8::1]:53:53/udp"],
    ["published=8080,target=80", "8080:80,mode=ingress"],
    ["mode=host,target=53,published=5353,protocol=udp", "5353:53/udp"],
  ]
) Deno.test(`--publish ${text} is ${clean}`, () => assert.equal(read(text), clean));

for (
  const [text, why] of [
    ["80", /because random ports are not supported/],
    ["127.0.0.1::80", /because random ports are not supported/],
    [":::8080:80", /must be in brackets/],
    ["[::]::80", /because random ports are not supported/],
    ["80:80/sctp", /only tcp and udp/],
    ["8000-8010:80", /same length/],
    ["8010-8000:8010-8000", /ports must be from 1 to 65535/],
    ["1-65535:1-65535", /65535 ports.*at most 256/],
  ] as const
) {
  Deno.test(`--publish ${text} is refused with its cause`, () =>
    assert.throws(() => read(text), why));
}
