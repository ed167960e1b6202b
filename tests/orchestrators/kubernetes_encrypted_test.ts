// needs: root esp nft bridge-nf all-cpus
import assert from "node:assert/strict";
import { Capture, NEITHER_ESP_NOR_KEYS } from "../lab/traffic/capture.ts";
import { KubeProxy } from "./kubernetes/node.ts";
import { pod, service } from "./kubernetes/objects.ts";
import { answers } from "./kubernetes/points.ts";
import { startKubernetes, WEB_IP } from "./kubernetes/scene.ts";
import { askFromHost, askFromImage, withOrchestratorLab } from "./lab.ts";

/** The pod's name, and so a part of each of its answers. */
const SECRET = "the-combination-of-the-safe";

Deno.test("between the pods of an encrypted network, the wire has only ESP", () =>
  withOrchestratorLab(2, async (lab) => {
    const { one, two, plane } = await startKubernetes(lab, "--encrypted");
    // All of IPv4 but the TLS of the agents, the API server and kubelet.
    const filter = "ip and not (tcp and port (7443 or 6443 or 10250))";
    const wire = await Capture.start({ host: two.lab, device: "eth0", filter });
    await plane.startControllers();
    await plane.create(
      pod(SECRET, two),
      pod("teller", one),
      service("safe", SECRET, { port: 80 }, { clusterIP: WEB_IP }),
    );
    await KubeProxy.start(one, "nftables");
    const [safe, teller] = [await plane.running(SECRET), await plane.running("teller")];
    for (const address of [safe, WEB_IP]) {
      await answers(() => plane.inside("teller", askFromImage(address)), `${SECRET} ${teller}`);
      await answers(() => one.sh(askFromHost(address)), new RegExp(`^${SECRET} `));
    }
    await wire.sees(/192\.0\.2\.1 > 192\.0\.2\.2: ESP/);
    await wire.sees(/192\.0\.2\.2 > 192\.0\.2\.1: ESP/);
    assert.deepEqual(await wire.stop(NEITHER_ESP_NOR_KEYS), []);
    assert(!await wire.contains(SECRET));
  }));
