import assert from "node:assert/strict";
import { IpAddress } from "../../base/mod.ts";
import type { Flow } from "../../lib/netlink/mod.ts";
import { isEnded } from "./flows.ts";
import { UPLINK_ADDRESS } from "./names.ts";

const [HOST, CLIENT, GATEWAY] = ["192.0.2.1", "192.0.2.9", `${UPLINK_ADDRESS}`];

function flow(
  from: string,
  to: string,
  destinationPort: number,
  answer = { by: to, to: from },
): Flow {
  return {
    protocol: 17,
    source: IpAddress.parse(from),
    sourcePort: 40_000,
    destination: IpAddress.parse(to),
    destinationPort,
    answeredBy: IpAddress.parse(answer.by),
    answeredTo: IpAddress.parse(answer.to),
    mark: 0,
  };
}

Deno.test("a port that comes or goes ends only its own flows", () => {
  const flows = {
    "to the port, untranslated": flow(CLIENT, HOST, 53),
    "to the port, translated": flow(CLIENT, HOST, 53, { by: GATEWAY, to: CLIENT }),
    "to a different port": flow(CLIENT, HOST, 54),
    "of the host to a server": flow(HOST, CLIENT, 53),
    "of a workload to a server": flow(GATEWAY, CLIENT, 53, { by: CLIENT, to: HOST }),
    "of a workload, untranslated": flow(GATEWAY, CLIENT, 514),
  };
  const ended = (which: Parameters<typeof isEnded>[1]) =>
    Object.entries(flows).filter(([, one]) => isEnded(one, which)).map(([name]) => name);
  assert.deepEqual(ended({ protocol: 17, ports: [53], addresses: [IpAddress.parse(HOST)] }), [
    "to the port, untranslated",
    "of a workload, untranslated",
  ]);
  assert.deepEqual(ended({ protocol: 17, hostPort: 53, target: UPLINK_ADDRESS }), [
    "to the port, translated",
  ]);
});
