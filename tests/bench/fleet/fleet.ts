/** A leader, a hub, and shops of two boxes. Each box has a workload on one encrypted network. */
import { AGENT, type ClusterHost, RUN_DIR, STATE_DIR } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { TestLab } from "../../lab/hosts.ts";
import { Members } from "../scale/members.ts";
import { say } from "../scale/phases.ts";
import { forEach, MEMBERS_PREFIX, places } from "../scale/places.ts";
import { GuestHost } from "./guest_host.ts";

const NETWORK = "pos";
const HUB = { name: "hub", address: "192.0.2.2" };
const SHOPS_AT_ONCE = 16;
/** How long the hub may take for all shops at once. */
const CATCH_UP_MS = 600_000;
const HUB_CURL = `curl -sS --fail-with-body --unix-socket ${RUN_DIR}/agent.sock`;

export class Fleet {
  readonly leader: ClusterHost;
  readonly hub: GuestHost;
  readonly members: Members;
  #shops = 0;

  private constructor(leader: ClusterHost, hub: GuestHost, members: Members) {
    this.leader = leader;
    this.hub = hub;
    this.members = members;
  }

  /** It has no shops yet. */
  static async found(lab: TestLab, leader: ClusterHost, mostShops: number): Promise<Fleet> {
    await leader.must("init");
    const hub = await GuestHost.boot(lab, leader, HUB);
    const members = await Members.open(lab, [leader], 2 * mostShops);
    await hub.sh(`ip route add ${MEMBERS_PREFIX} via ${Members.ADDRESS}`);
    const { token } = await leader.createToken();
    await hub.sh(`${AGENT} join ${leader.address} --token ${token}`);
    await leader.must(
      ...["network", "create", NETWORK, "--encrypted", "--subnet", "10.80.0.0/16"],
      ...["--default", "deny", "--allow-node", HUB.name, "--allow-label", "role=shop"],
    );
    await leader.must("rule", "add", NETWORK, "--from", "spoke:till", "--to", "api");
    const api = { name: "api", netns: "/run/netns/api", networks: [{ network: NETWORK }] };
    await hub.sh(
      `ip netns add api && ${HUB_CURL} http://agent/v1/attachments --json '${JSON.stringify(api)}'`,
    );
    return new Fleet(leader, hub, members);
  }

  get shops(): number {
    return this.#shops;
  }

  /** Resolves when both boxes have their workloads. */
  async addShop(): Promise<void> {
    const { leader, members } = this;
    const number = this.#shops++;
    const grants = { site: `shop${number}`, isSpoke: true, labels: { role: "shop" } };
    const { token } = await leader.createToken({ ...grants, uses: 2 });
    for (const place of [2 * number, 2 * number + 1]) {
      await members.add({ place, network: NETWORK, address: `${leader.address}:7443`, token });
    }
  }

  /** The hub's agent is stopped meanwhile, because it would take half of the CPU. */
  async growTo(shops: number): Promise<void> {
    await this.hub.sh(`kill $(cat ${STATE_DIR}/lock) && flock ${STATE_DIR}/lock true`);
    await forEach(places(shops, this.#shops), SHOPS_AT_ONCE, async (number) => {
      await this.addShop();
      if (number % 100 === 0) say(this.members.progress());
    });
    await this.hub.sh(`${AGENT} run >>${STATE_DIR}/agent.log 2>&1 </dev/null &`);
    await this.hubHasAll();
  }

  /** Waits until the hub's kernel has a forwarding entry and an inbound SA for each box. */
  async hubHasAll(): Promise<void> {
    const counts = [
      `bridge -n agent-${NETWORK} fdb show dev vxlan1 | grep -c ' dst '`,
      "ip -n agent_far xfrm state count | tr -dc 0-9",
    ];
    await waitFor("the hub's kernel", async () => {
      const { ready, connected } = JSON.parse(
        await this.hub.sh(`${HUB_CURL} http://agent/v1/self`),
      );
      if (!ready || !connected) return false;
      const found = (await this.hub.sh(counts.join(";"))).split("\n").map(Number);
      if (found.some((count) => !(count >= 2 * this.#shops))) throw new Error(`it has ${found}`);
      return true;
    }, CATCH_UP_MS);
  }
}
