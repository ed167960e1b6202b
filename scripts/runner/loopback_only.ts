/**
 * Fails a test that has tried to send beyond the loopback device. For a plain user, tests run in the machine's own network,
 * where such a packet would leave. For root they run in an empty one, whose kernel counts each try.
 *
 * @module
 */
function packetsWithoutRoute(): number {
  const [names = [], values = []] = Deno.readTextFileSync("/proc/net/snmp").split("\n", 2)
    .map((line) => line.split(" "));
  return Number(values[names.indexOf("OutNoRoutes")]);
}

let known = packetsWithoutRoute();

Deno.test.afterEach(() => {
  const before = known;
  known = packetsWithoutRoute();
  if (known > before) {
    throw new Error('This test dials outside. Use 127.0.0.0/8, or give its file "// needs: root"');
  }
});
