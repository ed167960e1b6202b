/**
 * Two hosts without UDP, whose packets a manager relays by TCP: beside the same relay by UDP, and beside OpenVPN over TCP.
 *
 * @module
 */
import type { HostStatus } from "../../../src/model/mod.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { range } from "../load/first_replies.ts";
import { type Path, tcpThroughput } from "../load/traffic.ts";
import { median } from "../statistics.ts";
import { Echo } from "./echo.ts";
import { OpenVpn, OPENVPN_NETNS } from "./openvpn.ts";
import { NETWORK, PATIENCE_MS, type Scene } from "./scene.ts";
import { pathTo } from "./throughput.ts";

/** How long each stream runs. */
const LOAD_SECONDS = 2;

type Row = { readonly rates: number[]; readonly roundTrips: number[] };

/** One TCP stream, and the median round trip of pings beside it. */
async function load(path: Path, { rates, roundTrips }: Row): Promise<void> {
  const ping = `sleep 0.5; ping -n -i 0.05 -w ${LOAD_SECONDS - 1} ${path.ip}`;
  const [{ tcp1 = Number.NaN }, { stdout }] = await Promise.all([
    tcpThroughput(1, LOAD_SECONDS).run(path),
    path.from.output(["ip", "netns", "exec", path.netns, "sh", "-c", ping]),
  ]);
  rates.push(tcp1 * 1000);
  const times = [...stdout.matchAll(/time=([\d.]+)/g)].map(([, ms]) => Number(ms));
  roundTrips.push(times.length === 0 ? Infinity : median(times));
}

/** Run it last: it leaves two sites without UDP. */
export async function measureByTcp(scene: Scene, turns: number): Promise<Record<string, number>> {
  const { world, relays: [cloud], home, shop } = scene;
  const rows: Record<"relay_by_udp" | "relay_by_tcp" | "openvpn_tcp", Row> = {
    relay_by_udp: { rates: [], roundTrips: [] },
    relay_by_tcp: { rates: [], roundTrips: [] },
    openvpn_tcp: { rates: [], roundTrips: [] },
  };
  const ours = await pathTo(home.host, shop.host, NETWORK, shop.ip);
  await waitFor("the relayed pair", () => home.reaches(shop.ip));
  for (let turn = 0; turn < turns; turn++) await load(ours, rows.relay_by_udp);

  const silenceAfter = async (cause: () => Promise<unknown>): Promise<number> => {
    using echo = new Echo(home, shop);
    if (!await echo.replies(PATIENCE_MS)) throw new Error("The pair is silent before the event");
    echo.takeSilenceMs();
    await cause();
    if (!await echo.replies(PATIENCE_MS)) throw new Error("The pair has not healed");
    return Math.round(echo.takeSilenceMs());
  };
  const udpEndsMs = await silenceAfter(() =>
    Promise.all(["home", "shop"].map((name) => world.internet.blockUdp(world.site(name))))
  );
  await waitFor("the pair to go by TCP", async () => {
    const { paths = [] } = await home.host.socket.get<HostStatus>("/v1/self");
    return paths.some(({ hostname, isByTcp }) => hostname === shop.host.name && isByTcp);
  });
  {
    await using openVpn = new OpenVpn();
    const [, ip = ""] = await openVpn.start(world, cloud, [home.host, shop.host]);
    const theirs = await pathTo(home.host, shop.host, OPENVPN_NETNS, ip);
    const both = [[ours, rows.relay_by_tcp], [theirs, rows.openvpn_tcp]] as const;
    for (const [path] of both) await load(path, { rates: [], roundTrips: [] });
    for (let turn = 0; turn < turns; turn++) {
      for (const [path, row] of turn % 2 === 0 ? both : both.toReversed()) await load(path, row);
    }
  }
  const newAddressMs = await silenceAfter(() => world.site("home").renumber());
  const restartMs = await silenceAfter(() => cloud.restartAgent());

  const result: Record<string, number> = {
    tcp_udp_ends_ms: udpEndsMs,
    tcp_new_address_ms: newAddressMs,
    tcp_relay_restart_ms: restartMs,
  };
  console.log(`\n${"by TCP".padEnd(18)}${"Mbit/s".padEnd(20)}round trip under load, ms`);
  for (const [name, { rates, roundTrips }] of Object.entries(rows)) {
    console.log(`  ${name.padEnd(16)}${range(rates, 1).padEnd(20)}${range(roundTrips, 1)}`);
    result[`${name}_mbit_s`] = Number(median(rates).toFixed(1));
    result[`${name}_loaded_ms`] = Number(median(roundTrips).toFixed(1));
  }
  console.log(
    `  silence, ms: ${udpEndsMs} when UDP ends, ${newAddressMs} after a new address of the router, ` +
      `${restartMs} after a restart of the relay's agent`,
  );
  return result;
}
