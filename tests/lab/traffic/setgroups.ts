/**
 * Lets tcpdump run in a user namespace. Debian's calls setgroups(2) even with `-Z root`, and ends if that fails
 * (the-tcpdump-group/tcpdump, issue 1062). In a namespace that a plain user has made, it always fails.
 *
 * @module
 */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";

const SYS_SETGROUPS = { x86_64: 116n, aarch64: 159n }[Deno.build.arch];
const PR_SET_SECCOMP = 22;
const SECCOMP_MODE_FILTER = 2n;
const SECCOMP_RET_ERRNO = 0x0005_0000n;
const SECCOMP_RET_ALLOW = 0x7fff_0000n;
const BPF_LD_W_ABS = 0x20n;
const BPF_JMP_JEQ_K = 0x15n;
const BPF_RET_K = 0x06n;

/** struct sock_filter: u16 code, u8 jump if true, u8 jump if false, u32 operand. */
const instruction = (code: bigint, operand: bigint, skipIfFalse = 0n): bigint =>
  code | skipIfFalse << 24n | operand << 32n;

const filter = new BigUint64Array([
  instruction(BPF_LD_W_ABS, 0n),
  instruction(BPF_JMP_JEQ_K, SYS_SETGROUPS, 1n),
  // With errno 0, the kernel skips the call and returns 0.
  instruction(BPF_RET_K, SECCOMP_RET_ERRNO),
  instruction(BPF_RET_K, SECCOMP_RET_ALLOW),
]);

/** Where setgroups is denied, makes it do nothing in all processes that this one starts from now on. */
export function skipDeniedSetgroups(): void {
  const policy = "/proc/self/setgroups";
  if (!existsSync(policy) || Deno.readTextFileSync(policy).trim() !== "deny") return;
  const libc = Deno.dlopen("libc.so.6", {
    prctl: { parameters: ["i32", "u64", "buffer"], result: "i32" },
  });
  const address = Deno.UnsafePointer.value(Deno.UnsafePointer.of(filter));
  // struct sock_fprog.
  const program = new BigUint64Array([BigInt(filter.length), address]);
  const result = libc.symbols.prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, program);
  libc.close();
  assert(result === 0, "tcpdump needs seccomp to run in a user namespace");
}
