import assert from "node:assert/strict";
import { Mounts } from "./mounts.ts";

const TABLE = String.raw`20 30 0:5 / /run rw,nosuid shared:5 - tmpfs tmpfs rw,mode=755
30 1 8:1 / / ro,relatime shared:1 master:2 - squashfs /dev/root ro
31 30 8:2 / /data rw - ext4 /dev/sda2 rw,errors=remount-ro
32 30 8:3 / /broken\040disk rw - ext4 /dev/sda3 ro
33 30 0:5 /lib /var/lib rw - tmpfs tmpfs rw
34 30 0:6 / /etc rw - overlay overlay rw,lowerdir=/etc,upperdir=/data/etc,workdir=/data/w
35 30 0:7 / /opt rw - overlay overlay rw,lowerdir=/opt,upperdir=/run/opt,workdir=/run/w
36 30 0:8 / /home rw - overlay overlay rw,lowerdir=/home,upperdir=/gone,workdir=/w
37 30 252:0 / /var/log rw - ext4 /dev/zram0 rw
38 30 8:4 / /srv/hidden rw - ext4 /dev/sda4 rw
39 30 0:9 / /srv rw - tmpfs tmpfs rw
`;
const mounts = new Mounts(TABLE, (path) => ({ path, exists: path !== "/gone" }));

Deno.test("a path is read-only if its mount or its file system is", () => {
  const fixed = ["/usr/bin", "/database", "/broken disk/x"];
  const all = [...fixed, "/run/x", "/data", "/etc/x"];
  assert.deepEqual(all.filter((path) => mounts.isReadOnly(path)), fixed);
});

Deno.test("a state directory in memory is noticed, unless it has a tmpfs of its own", () => {
  for (const path of ["/run/a", "/var/lib", "/opt/a", "/var/log/a", "/srv/hidden/a"]) {
    assert.match(mounts.volatilityOf(path), /in memory/, path);
  }
  assert.match(mounts.volatilityOf("/home/a"), /overlay/);
  for (const path of ["/data/a", "/etc/a", "/srv"]) assert.equal(mounts.volatilityOf(path), null);
});

Deno.test("a path that does not exist yet is judged by where its links lead", () => {
  const directory = Deno.makeTempDirSync();
  Deno.symlinkSync("/proc", `${directory}/link`);
  const real = new Mounts("1 0 8:1 / / rw - ext4 /dev/sda rw\n2 1 0:1 / /proc ro - proc proc rw");
  const found = ["link/a/b", "a/b"].map((path) => real.isReadOnly(`${directory}/${path}`));
  Deno.removeSync(directory, { recursive: true });
  assert.deepEqual(found, [true, false]);
});
