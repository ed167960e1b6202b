/** Boxes of one image ask at the same moment, and are approved. Then a tenth is off, one is removed, and the root CA is replaced. */
import type {
  AuthorityView,
  NetworkView,
  NodeView,
  WaitingHostView,
} from "../../../src/protocol/schema/mod.ts";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { pause } from "../../lab/cluster/wait.ts";
import type { TestLab } from "../../lab/hosts.ts";
import { memoryOf, withCpuMs } from "../agent_process.ts";
import { Members } from "../scale/members.ts";
import { say } from "../scale/phases.ts";
import { forEach, places, underlayAddressOf } from "../scale/places.ts";

const NETWORK = "pos";
const AT_ONCE = 16;
/** Time between two looks at the leader, each of which reads a list of all boxes. */
const LOOK_MS = 2_000;

/** The seconds of each phase, and the leader's CPU time in it. */
export async function measureEnrolment(
  lab: TestLab,
  leader: ClusterHost,
  boxes: number,
): Promise<Record<string, number>> {
  const figures: Record<string, number> = { boxes };
  const { socket } = leader;
  const phase = async (name: string, work: () => Promise<unknown>): Promise<void> => {
    const beganMs = performance.now();
    const [, cpuMs] = await withCpuMs([leader], () => Promise.race([work(), members.ended]));
    figures[`${name}_s`] = Math.round((performance.now() - beganMs) / 100) / 10;
    figures[`${name}_leader_cpu_s`] = Math.round(cpuMs / 100) / 10;
    say(`${name}: ${figures[`${name}_s`]} s`);
  };
  const until = async (isSo: () => Promise<boolean>): Promise<void> => {
    while (!await isSo()) await pause(LOOK_MS);
  };
  await leader.must("init");
  const members = await Members.open(lab, [leader], boxes + 1);
  const labels = { role: "shop" };
  await leader.createNetwork(NETWORK, {
    encrypted: true,
    subnet: "10.80.0.0/16",
    allowedNodes: { labels },
  });
  // The host of the cloud. The leader's kernel need not be able to encrypt.
  const address = `${leader.address}:7443`;
  await members.add({
    place: boxes,
    network: NETWORK,
    address,
    token: (await leader.createToken({ labels })).token,
  });
  const { token } = await leader.createToken({
    isSpoke: true,
    needsApproval: true,
    uses: boxes,
    labels,
  });
  const waiting = async () =>
    (await socket.get<{ items: WaitingHostView[] }>("/v1/waiting-hosts")).items;
  const enrolled = members.enrol(address, token, boxes);
  const failed = enrolled.then(() => new Promise(() => {}));
  await phase(
    "all_listed",
    () => Promise.race([until(async () => (await waiting()).length === boxes), failed]),
  );
  await phase(
    "all_approved",
    async () =>
      await forEach(await waiting(), AT_ONCE, async ({ fingerprint }) => {
        await socket.post(`/v1/waiting-hosts/${fingerprint}/approve`, {});
      }),
  );
  await phase("all_ready", () => enrolled);
  await phase("all_attached", async () => {
    figures.failed_starts = await members.attach(
      places(boxes).map((place) => ({ place, network: NETWORK })),
      AT_ONCE,
    );
  });

  const off = places(Math.floor(boxes / 10)).map(underlayAddressOf);
  await leader.sh(
    `nft 'table ip off { chain in { type filter hook input priority -300; ip saddr { ${off} } drop; }; }'`,
  );
  const nodes = () => leader.list<NodeView>("nodes");
  const allNodes = async (): Promise<NodeView[]> =>
    JSON.parse(await leader.must("node", "ls", "--json")).items;
  await phase(
    "off_noticed",
    () => until(async () => (await allNodes()).filter(({ alive }) => !alive).length >= off.length),
  );
  const newest = async () =>
    (await socket.get<NetworkView>(`/v1/networks/${NETWORK}`)).encryption?.epochs[0];
  const [before, stolen] = [
    await newest(),
    (await nodes()).find(({ alive, isSpoke }) => alive && isSpoke),
  ];
  await phase("removed_and_rekeyed", async () => {
    await leader.must("node", "rm", stolen?.id ?? "");
    await until(async () => {
      const now = await newest();
      return now?.epoch !== before?.epoch && (now?.missing.length ?? Infinity) <= off.length;
    });
  });
  await phase("root_rotated", async () => {
    await leader.must("ca", "rotate");
    await until(async () =>
      (await socket.get<AuthorityView>("/v1/ca/status")).pending.length <= off.length
    );
  });
  for (const words of (await members.troubles()).slice(0, 4)) say(`  ${words}`);
  return { ...figures, leader_mb: Math.round(memoryOf(leader).rssMb) };
}
