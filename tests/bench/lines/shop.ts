/** A shop behind a NAT, and three transports from there to a server in the cloud. */
import { fileURLToPath } from "node:url";
import { waitFor } from "../../lab/cluster/wait.ts";
import { MANAGER_NAME, type World } from "../../lab/sites/world.ts";
import type { Nebula } from "../anywhere/nebula.ts";

export const layout = { cloud: { nat: "public" }, shop: { nat: "masquerade" } } as const;

const FLOWS = ["/usr/bin/python3", "-S", fileURLToPath(new URL("flows.py", import.meta.url))];
const ECHO_PORT = 7;

/** What `flows.py` prints for each flow. */
interface Results {
  readonly backup: { readonly kbit: number; readonly packets: number };
  readonly upload: Results["backup"];
  readonly call: { readonly sent: number; readonly lost: number };
  readonly payments: { readonly timesMs: readonly number[]; readonly failed: number };
  readonly sessions: { readonly resets: number };
}

export type Shop = Awaited<ReturnType<typeof openShop>>;

export async function openShop(world: World, nebula: Nebula) {
  const [cloud, box, site] = [world.manager, world.host("shop1"), world.site("shop")];
  await world.found();
  const { token } = await cloud.createToken({ site: "shop", isSpoke: true });
  await box.must("join", MANAGER_NAME, "--token", token);
  const allowedNodes = { ids: [cloud.name, box.name], labels: {} };
  await cloud.createNetwork("pos", { encrypted: true, allowedNodes });
  const server = await cloud.addWorkload("server", ["pos"], { aliases: ["db"] });
  const inside = (netns: string) => ["ip", "netns", "exec", netns];
  for (const prefix of [[], inside("server")]) {
    cloud.start([...prefix, ...FLOWS, "serve"], { output: "null" });
  }
  const service = await cloud.socket.post<{ ip: string }>("/v1/networks/pos/services", {
    name: "db",
    ports: [{ port: ECHO_PORT }],
    failsClosed: true,
    check: { timeoutMs: 20_000 },
  });
  await box.addWorkload("till", ["pos"]);
  await nebula.start([cloud, box]);
  const targets = {
    bare: { prefix: [], ip: cloud.address },
    nebula: { prefix: [], ip: nebula.endOf(cloud).ip },
    overlay: { prefix: inside("till"), ip: server.ip },
    service: { prefix: inside("till"), ip: service.ip },
  };
  for (const { prefix, ip } of Object.values(targets)) {
    const connect = ["timeout", "5", "bash", "-c", `echo ok </dev/tcp/${ip}/${ECHO_PORT}`];
    await waitFor(`a connection to ${ip}`, () => box.lab.exec(...prefix, ...connect));
  }
  return {
    cloud,
    box,
    site,
    async run<Flow extends keyof Results>(
      target: keyof typeof targets,
      seconds: number,
      ...flows: Flow[]
    ): Promise<Pick<Results, Flow>> {
      const { prefix, ip } = targets[target];
      return JSON.parse(await box.lab.exec(...prefix, ...FLOWS, ip, `${seconds}`, ...flows));
    },
    /** Gives the router's uplink a new, empty queue. */
    async setUplink(qdisc: string) {
      const script = `tc qdisc del dev eth0 root 2>/dev/null; tc qdisc add dev eth0 root ${qdisc}`;
      await site.router.exec("sh", "-c", script);
    },
  };
}
