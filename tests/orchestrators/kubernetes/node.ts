/** containerd, kubelet and kube-proxy on a host of the lab. They change nothing that belongs to the machine. */
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { TestProcess } from "../../lab/hosts.ts";
import { IMAGE_ROOT, programs, startDaemon, writeFile } from "../lab.ts";
import { DIRECTORY, DNS_IP, KUBECONFIG, PATIENCE_MS, POD_RANGE } from "./control_plane.ts";

/** The only image; it is the pause image too. With the tag `latest`, kubelet would try to pull it. */
export const IMAGE = "lab.invalid/busybox:1";

/** How kube-proxy writes its rules. */
export type ProxyMode = "nftables" | "iptables";

/** What kubelet wants of the whole machine. It ends if it finds a different value and cannot write its own. */
const MACHINE_SETTINGS = {
  "vm/overcommit_memory": 1,
  "vm/panic_on_oom": 0,
  "kernel/panic": 10,
  "kernel/panic_on_oops": 1,
  "kernel/keys/root_maxkeys": 1_000_000,
  "kernel/keys/root_maxbytes": 25_000_000,
};

/** The hosts' cgroups may have no controllers. */
const CONTAINERD_CONFIG = `version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${IMAGE}"
disable_apparmor = true
disable_cgroup = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true
`;

/** The machine's disk and memory are no reason to evict a pod or to delete the image. */
const KUBELET_CONFIG = {
  apiVersion: "kubelet.config.k8s.io/v1beta1",
  kind: "KubeletConfiguration",
  containerRuntimeEndpoint: "unix:///run/containerd/containerd.sock",
  clusterDNS: [DNS_IP],
  clusterDomain: "cluster.local",
  authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
  authorization: { mode: "AlwaysAllow" },
  cgroupDriver: "cgroupfs",
  cgroupsPerQOS: false,
  enforceNodeAllocatable: [],
  evictionHard: { "memory.available": "0%" },
  failSwapOn: false,
  imageGCHighThresholdPercent: 100,
  localStorageCapacityIsolation: false,
  oomScoreAdj: 0,
};

/** Puts the standard plugins where kubeadm's package `kubernetes-cni` has them. */
export async function installPlugins(host: ClusterHost): Promise<void> {
  await host.sh(`mkdir -p /opt/cni/bin && cd /usr/lib/cni &&
    cp bridge host-local loopback portmap /opt/cni/bin/`);
}

/** Starts containerd and kubelet, also after a reboot. Does not wait for kubelet. */
export async function startKubelet(host: ClusterHost): Promise<void> {
  writeFile(host, "/etc/containerd/config.toml", CONTAINERD_CONFIG);
  startDaemon(host, "containerd", ["containerd"]);
  await importImage(host);
  for (const [name, value] of Object.entries(MACHINE_SETTINGS)) {
    writeFile(host, `/run/settings/${name}`, `${value}\n`);
    await host.sh(`mount --bind /run/settings/${name} /proc/sys/${name}`);
  }
  // kubelet ends if /proc/cpuinfo names no clock speed, and that of User Mode Linux names none.
  await host.sh(`grep -q MHz /proc/cpuinfo && exit
    { cat /proc/cpuinfo; echo 'cpu MHz : 1000.000'; } >/run/cpuinfo
    mount --bind /run/cpuinfo /proc/cpuinfo`);
  writeFile(host, `${DIRECTORY}/kubelet.json`, KUBELET_CONFIG);
  startDaemon(host, "kubelet", [
    `${await programs()}/kubelet`,
    `--kubeconfig=${KUBECONFIG}`,
    `--config=${DIRECTORY}/kubelet.json`,
    `--node-ip=${host.address}`,
  ]);
}

/** A running kube-proxy. */
export class KubeProxy {
  readonly #host: ClusterHost;
  readonly #process: TestProcess;

  private constructor(host: ClusterHost, process: TestProcess) {
    this.#host = host;
    this.#process = process;
  }

  /** Resolves when it has written its rules. */
  static async start(host: ClusterHost, mode: ProxyMode): Promise<KubeProxy> {
    const process = startDaemon(host, "kube-proxy", [
      `${await programs()}/kube-proxy`,
      `--kubeconfig=${KUBECONFIG}`,
      `--proxy-mode=${mode}`,
      `--cluster-cidr=${POD_RANGE}`,
      // Zero leaves a setting as it is.
      "--conntrack-max-per-core=0",
      "--conntrack-tcp-timeout-established=0",
      "--conntrack-tcp-timeout-close-wait=0",
      "--oom-score-adj=0",
    ]);
    const rules = mode === "nftables" ? "nft list table ip kube-proxy" : "iptables-save -t nat";
    await waitFor(
      "kube-proxy",
      () => host.sh(`${rules} | grep -q default/kubernetes`),
      PATIENCE_MS,
    );
    return new KubeProxy(host, process);
  }

  /** Ends it, and removes its rules. */
  async remove(): Promise<void> {
    await this.#process.kill("SIGTERM");
    await this.#process.status;
    // It ends with an error if the kernel lacks one of the modes.
    await this.#host.lab.output([`${await programs()}/kube-proxy`, "--cleanup"]);
  }
}

/** Makes an archive as `docker save` does, with one layer. */
async function importImage(host: ClusterHost): Promise<void> {
  // The links are for a pod that borrows the host's /usr.
  const digest = await host.sh(`set -e
    ln -sfn usr/lib ${IMAGE_ROOT}/lib
    ln -sfn usr/lib64 ${IMAGE_ROOT}/lib64
    mkdir /run/image
    tar -c -C ${IMAGE_ROOT} . | tee /run/image/layer.tar | sha256sum`);
  writeFile(host, "/run/image/config.json", {
    os: "linux",
    architecture: Deno.build.arch === "x86_64" ? "amd64" : "arm64",
    config: { Env: ["PATH=/bin"], Cmd: ["sleep", "86400"] },
    rootfs: { type: "layers", diff_ids: [`sha256:${digest.slice(0, 64)}`] },
  });
  const manifest = [{ RepoTags: [IMAGE], Config: "config.json", Layers: ["layer.tar"] }];
  writeFile(host, "/run/image/manifest.json", manifest);
  const load = "cd /run/image && tar -c * | ctr --namespace k8s.io images import -";
  await waitFor("containerd to take the image", () => host.sh(load), PATIENCE_MS);
}
