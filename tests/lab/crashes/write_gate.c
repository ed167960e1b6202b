// write_gate FIFO COMMAND...
//
// Runs a command, and holds it and its descendants before each system call that syncs a file or changes a name. For each call it
// prints a line, then waits for a byte on the FIFO. Unlike LD_PRELOAD, seccomp_unotify(2) also sees calls made through FFI.
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define HOLD(name)                                         \
  BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_##name, 0, 1), \
  BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF)

static struct sock_filter filter[] = {
  BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
  HOLD(fsync), HOLD(fdatasync), HOLD(renameat), HOLD(renameat2), HOLD(linkat), HOLD(symlinkat), HOLD(unlinkat),
#ifdef SYS_rename
  HOLD(rename), HOLD(link), HOLD(symlink), HOLD(unlink), HOLD(rmdir),
#endif
  BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
};

int main(int argc, char **argv) {
  if (argc < 3) errx(2, "usage: write_gate FIFO COMMAND...");
  int fifo = open(argv[1], O_RDWR | O_CLOEXEC);
  if (fifo < 0) err(1, "%s", argv[1]);
  // This process has the filter too, but makes none of its calls.
  struct sock_fprog program = {sizeof filter / sizeof *filter, filter};
  int listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &program);
  if (listener < 0) err(1, "seccomp");
  pid_t child = fork();
  if (child < 0) err(1, "fork");
  if (child == 0) {
    dup2(STDERR_FILENO, STDOUT_FILENO);
    execvp(argv[2], argv + 2);
    err(1, "%s", argv[2]);
  }
  for (;;) {
    struct seccomp_notif call = {0};
    // ENOENT: a signal has interrupted the caller.
    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) < 0) {
      if (errno == ENOENT || errno == EINTR) continue;
      err(1, "receive");
    }
    char byte;
    if (write(STDOUT_FILENO, "\n", 1) != 1 || read(fifo, &byte, 1) != 1) err(1, "handshake");
    struct seccomp_notif_resp reply = {.id = call.id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &reply) < 0 && errno != ENOENT) err(1, "send");
  }
}
