import { SO_ATTACH_FILTER, SOL_SOCKET } from "../constants.ts";
import { check } from "../errors.ts";
import { addressOf, libc, pinnedBytes } from "../libc.ts";

/** struct sock_fprog: u16 number of instructions, padding, pointer. */
const SOCK_FPROG_BYTES = 16;
/** struct sock_filter: u16 code, u8 jump if true, u8 jump if false, u32 operand. */
const SOCK_FILTER_BYTES = 8;

/** One instruction of classic BPF (linux/filter.h). */
export interface FilterInstruction {
  readonly code: number;
  /** How many instructions to skip when the comparison is false. */
  readonly otherwise: number;
  readonly operand: number;
}

/** Installs a BPF program that decides which packets a socket receives. @throws {SyscallError} */
export function attachFilter(fd: number, program: readonly FilterInstruction[]): void {
  // In the same buffer as the pointer to it, so that it is not garbage collected.
  const bytes = pinnedBytes(SOCK_FPROG_BYTES + program.length * SOCK_FILTER_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint16(0, program.length, true);
  view.setBigUint64(8, addressOf(bytes) + BigInt(SOCK_FPROG_BYTES), true);
  for (const [place, { code, otherwise, operand }] of program.entries()) {
    const at = SOCK_FPROG_BYTES + place * SOCK_FILTER_BYTES;
    view.setUint16(at, code, true);
    view.setUint8(at + 3, otherwise);
    view.setUint32(at + 4, operand, true);
  }
  const result = libc.setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, bytes, SOCK_FPROG_BYTES);
  check(result, "setsockopt", "SO_ATTACH_FILTER");
}
