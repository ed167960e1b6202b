// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { withHosts } from "../../lab/cluster/cluster.ts";
import { Talks } from "../../lab/traffic/talks.ts";
import { keepsPromises } from "./promises.ts";
import { HOST6, OUTSIDE6, Scene } from "./scene.ts";

Deno.test("the border of a network holds for processes", (t) =>
  withHosts(3, async (_, hosts) => {
    const scene = await Scene.make(hosts);
    const { host, manager, world } = scene;
    const { pay, job } = await keepsPromises(t, scene, async (name, hostPort) => {
      const publish = [
        { hostPort, port: 80 },
        { hostPort: hostPort + 100, port: 86, hostAddress: "::" },
        { hostPort: hostPort + 1000, port: 81, mode: "ingress" },
      ];
      const { netns } = await host.addWorkload(name, ["shop"], { name, publish });
      return { name, netns, server: "10.64.0.1" };
    });

    await t.step("it holds in IPv6", async () => {
      await scene.change(
        `rule add shop --from job --to outside:${OUTSIDE6}`,
        `rule add shop --from outside:${OUTSIDE6} --to pay`,
      );
      await scene.dig(pay, `${OUTSIDE6.replaceAll(":", "-")}3.example.com AAAA`);
      using talks = new Talks();
      const from = (ip: string) =>
        talks.open(world, pay, HOST6, 8180, {
          source: { ip, port: 0 },
          server: { ip: "::", port: 86 },
        });
      await talks.expect({
        pass: [
          talks.open(job, world, OUTSIDE6, 443),
          talks.open(pay, world, `${OUTSIDE6}3`, 443),
          from(OUTSIDE6),
        ],
        stop: [
          talks.open(pay, world, OUTSIDE6, 443),
          talks.open(job, world, `${OUTSIDE6}3`, 443),
          from(`${OUTSIDE6}3`),
        ],
      });
    });

    await t.step(
      "ingress ports and published services judge the client, by whichever host it enters",
      async () => {
        await scene.change(
          "service add shop pay --port 82 --publish 7080:82",
          "rule add shop --from outside:203.0.113.200 --to pay --port 81-82",
        );
        using talks = new Talks();
        const from = (ip: string) =>
          [host, manager].flatMap(({ address }) =>
            [[9080, 81], [7080, 82]].map(([hostPort, port]) =>
              talks.open(world, pay, address, hostPort, {
                source: { ip, port: 0 },
                server: { ip: "0.0.0.0", port },
              })
            )
          );
        await talks.expect({ pass: from("203.0.113.200"), stop: from("203.0.113.201") });
      },
    );

    await t.step(
      "an open second network undoes a deny, doctor says so, and an internal one does not",
      async () => {
        const both = await host.addWorkload("both", ["shop", "blog"], { name: "both" });
        const inner = await host.addWorkload("inner", ["marks", "shop"]);
        const blogger = await host.addWorkload("blogger", ["blog"]);
        using talks = new Talks();
        const [stopped, ...pass] = [inner, both, blogger].map((one) =>
          talks.open(one, world, "203.0.113.10", 443)
        );
        await talks.expect({ pass, stop: [stopped] });
        await scene.prints("doctor", /both on host1 has egress although shop denies it/);
      },
    );

    await t.step(
      "a file of rules opens the border, and nothing of it stays in the kernel",
      async () => {
        const file = await manager.must("rule", "export", "shop");
        assert.match(
          file,
          /^default allow\negress deny\ningress deny\n[^]* to outside:\*\.example\.com port/,
        );
        Deno.writeTextFileSync(
          manager.lab.path("/run/shop.rules"),
          file.replaceAll("deny", "allow"),
        );
        await scene.change("rule apply shop /run/shop.rules");
        assert.doesNotMatch(
          await host.sh("nft list tables; ip -all netns exec nft list tables"),
          /border/,
        );
      },
    );
  }));
