/*
* For a CPU whose extended state is larger than User Mode Linux 6.1 has room for, as with AMX. The guest's
 * kernel keeps 2696 bytes of it (HOST_FP_SIZE in its arch/x86/um), but the machine's kernel takes back only
 * the whole state (xstateregs_set in arch/x86/kernel/fpu/regset.c). So the guest's first process cannot start.
 *
 * This library is loaded before libc (LD_PRELOAD). It intercepts the ptrace(2) calls of the guest's kernel and
 * completes the state that goes back. The missing part is AMX's. Programs need a permission for that
 * (ARCH_REQ_XCOMP_PERM), for which the guest's kernel has no call, so it never leaves its initial state.
 * The layout: Intel's manual, volume 1, chapter 13.
 *
* scripts/setup builds it with a compiler that has no headers, so this file declares all that it uses.
 */
typedef unsigned char byte;
typedef unsigned long word;
struct iovec { void *base; word length; };

void *dlsym(void *handle, const char *name);
void *memcpy(void *to, const void *from, word length);

#define RTLD_NEXT ((void *) -1L)
#define PTRACE_GETREGSET 0x4204
#define PTRACE_SETREGSET 0x4205
#define NT_X86_XSTATE 0x202
/* XSTATE_BV, first in the XSAVE header, and the two bits of AMX in it. */
#define STATES_AT 512
#define AMX (3UL << 17)
#define ROOM 65536

typedef long ptrace_function(long request, long pid, void *address, void *data);

long ptrace(long request, long pid, void *address, void *data) {
  static ptrace_function *next;
  static byte whole[ROOM];
  static word length;
  struct iovec all = { whole, ROOM }, *given = data;

  if (next == 0) next = dlsym(RTLD_NEXT, "ptrace");
  if (request != PTRACE_SETREGSET || address != (void *) NT_X86_XSTATE)
    return next(request, pid, address, data);
  if (length == 0) {
    /* Reads the length of the whole state, and the contents of a part in its initial state. */
    if (next(PTRACE_GETREGSET, pid, address, &all) != 0) return -1;
    length = all.length;
  }
  all.length = length;
  memcpy(whole, given->base, given->length < length ? given->length : length);
  *(word *) (whole + STATES_AT) &= ~AMX;
  return next(PTRACE_SETREGSET, pid, address, &all);
}
