import assert from "node:assert/strict";
import { HostCiphers } from "./host_ciphers.ts";

const CPUS = {
  pi4: "processor\t: 0\nFeatures\t: fp asimd evtstrm crc32 cpuid\n",
  pi5: "processor\t: 0\nFeatures\t: fp asimd evtstrm aes pmull sha1 sha2\n",
  kvm64: "processor\t: 0\nflags\t\t: fpu sse2 cx16 hypervisor\nvmx flags\t: aes\n",
  epyc: "processor\t: 0\nflags\t\t: fpu sse2 aes vaes\n",
  riscv: "processor\t: 0\nisa\t\t: rv64imafdc\n",
};

/** The codes of the faults with each value of the setting, and the stance. */
async function found(cpu: string, isAble: boolean, holders = ["a", "b"]) {
  const cpuInfoPath = Deno.makeTempFileSync();
  Deno.writeTextFileSync(cpuInfoPath, cpu);
  const projection = { networks: [{ encryption: { holders } }] };
  const { promise: changed, resolve: onChange } = Promise.withResolvers();
  let probes = 0;
  const ciphers = new HostCiphers({
    ...{ clock: { monotonicMs: () => 0 }, projection: () => projection, onChange, cpuInfoPath },
    probe: () => Promise.resolve(++probes > 0 && isAble),
  });
  const codes = () => ciphers.faults().map(({ code }) => code).join();
  try {
    const before = codes();
    assert.deepEqual([ciphers.stance(), probes], [undefined, 0]);
    projection.cipher = "auto";
    assert.equal(ciphers.stance(), undefined);
    await changed;
    return [before, ciphers.stance(), codes(), probes];
  } finally {
    Deno.removeSync(cpuInfoPath);
  }
}

Deno.test("a host wants ChaCha20 if its CPU lists no AES, and tries its kernel only when asked", async () => {
  for (const cpu of [CPUS.pi4, CPUS.kvm64]) {
    assert.deepEqual(await found(cpu, true), ["no-aes", "wanted", "", 1]);
  }
  for (const cpu of [CPUS.pi5, CPUS.epyc, CPUS.riscv]) {
    assert.deepEqual(await found(cpu, true), ["", "able", "", 1]);
  }
  assert.deepEqual(await found(CPUS.pi4, false), ["no-aes", "none", "no-chacha", 1]);
  assert.deepEqual(await found(CPUS.pi4, false, ["a"]), ["", "none", "", 1]);
});
