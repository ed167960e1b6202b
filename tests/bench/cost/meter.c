// Sends between two namespaces, and prints the CPU time of the whole machine for each byte or datagram: first the sender's,
// then the receiver's. In a guest whose clock counts instructions, a nanosecond is an instruction.
//
//   meter bulk|small ADDRESS SENDER_NETNS RECEIVER_NETNS SWITCH_NETNS SENDER_PORT RECEIVER_PORT
//
// Both hosts share one CPU, and the kernel's workers serve both. So the hosts take turns: while one works, the switch holds
// all packets for the other in a `plug` qdisc. A figure is the median of all rounds, less that of rounds without packets.
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <netdb.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum {
  ROUNDS = 15,
  // TCP has to open its window first.
  UNCOUNTED_ROUNDS = 10,
  // Two bursts. TCP sends no third one while the switch holds these.
  BULK_BYTES = 120000,
  DATAGRAMS = 32,
  DATAGRAM_BYTES = 64,
  // Longer than a turn of the slowest cipher.
  TURN_US = 25000,
};

static char payload[BULK_BYTES];
static int is_bulk, from, to, netlink, schedstat, sender_port, receiver_port;

static long must(long result, const char *what) {
  if (result < 0) err(1, "%s", what);
  return result;
}

static void enter(const char *netns) {
  must(setns(must(open(netns, O_RDONLY), netns), CLONE_NEWNET), netns);
}

static void plug(int type, int port, int action) {
  struct {
    struct nlmsghdr head;
    struct tcmsg place;
    struct rtattr kind;
    char name[8];
    struct rtattr options;
    struct tc_plug_qopt plug;
  } request = {
    .head = {sizeof request, type, NLM_F_REQUEST | NLM_F_ACK | (type == RTM_NEWQDISC ? NLM_F_CREATE : 0)},
    .place = {.tcm_ifindex = port, .tcm_handle = 1 << 16, .tcm_parent = TC_H_ROOT},
    .kind = {RTA_LENGTH(8), TCA_KIND},
    .name = "plug",
    .options = {RTA_LENGTH(sizeof request.plug), TCA_OPTIONS},
    .plug = {action, 16 << 20},
  };
  struct { struct nlmsghdr head; struct nlmsgerr answer; } reply;
  must(send(netlink, &request, sizeof request, 0), "send to netlink");
  must(recv(netlink, &reply, sizeof reply, 0), "receive from netlink");
  if (reply.answer.error != 0) errx(1, "the qdisc plug: %s", strerror(-reply.answer.error));
}

// The time for which any task has run on the CPU. See the kernel's Documentation/scheduler/sched-stats.rst.
static double busy_ns(void) {
  char text[1024] = {0};
  unsigned long long busy;
  must(pread(schedstat, text, sizeof text - 1, 0), "/proc/schedstat");
  char *line = strstr(text, "cpu0 ");
  if (line == NULL || sscanf(line, "cpu0 %*u %*u %*u %*u %*u %*u %llu", &busy) != 1) errx(1, "no CPU time");
  return busy;
}

static double sender_turn(int units, int is_counted) {
  double began = busy_ns();
  plug(RTM_NEWQDISC, receiver_port, TCQ_PLUG_BUFFER);
  plug(RTM_NEWQDISC, sender_port, TCQ_PLUG_RELEASE_INDEFINITE);
  usleep(TURN_US / 5);
  if (is_bulk && units > 0) must(send(from, payload, units, MSG_DONTWAIT), "send");
  for (int i = 0; !is_bulk && i < units; i++) must(send(from, payload, DATAGRAM_BYTES, MSG_DONTWAIT), "send");
  usleep(TURN_US);
  int unsent = 0;
  if (is_bulk) must(ioctl(from, SIOCOUTQNSD, &unsent), "ioctl");
  if (is_counted && unsent > 0) errx(1, "TCP has kept %d bytes back", unsent);
  return busy_ns() - began;
}

static double receiver_turn(int units, int is_counted) {
  double began = busy_ns();
  plug(RTM_NEWQDISC, sender_port, TCQ_PLUG_BUFFER);
  plug(RTM_NEWQDISC, receiver_port, TCQ_PLUG_RELEASE_INDEFINITE);
  usleep(TURN_US);
  long got, arrived = 0;
  while ((got = recv(to, payload, sizeof payload, MSG_DONTWAIT)) > 0) arrived += is_bulk ? got : 1;
  usleep(TURN_US / 5);
  if (is_counted && arrived != units) errx(1, "%ld of %d have arrived", arrived, units);
  return busy_ns() - began;
}

static int ascending(const void *one, const void *other) {
  return (*(double *)one > *(double *)other) - (*(double *)one < *(double *)other);
}

static void medians(int units, double result[2]) {
  double turns[2][ROUNDS];
  for (int round = 0; round < ROUNDS; round++) {
    turns[0][round] = sender_turn(units, 1);
    turns[1][round] = receiver_turn(units, 1);
  }
  for (int host = 0; host < 2; host++) {
    qsort(turns[host], ROUNDS, sizeof(double), ascending);
    result[host] = turns[host][ROUNDS / 2];
  }
}

static void connect_ends(const char *address, const char *sender, const char *receiver) {
  struct addrinfo *place, hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = is_bulk ? SOCK_STREAM : SOCK_DGRAM};
  if (getaddrinfo(address, NULL, &hints, &place) != 0) errx(1, "%s is no address", address);
  int room = 4 << 20;
  enter(receiver);
  to = must(socket(place->ai_family, place->ai_socktype, 0), "socket");
  must(setsockopt(to, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof room), "setsockopt");
  must(bind(to, place->ai_addr, place->ai_addrlen), "bind");
  must(getsockname(to, place->ai_addr, &place->ai_addrlen), "getsockname");
  if (is_bulk) must(listen(to, 1), "listen");
  enter(sender);
  from = must(socket(place->ai_family, place->ai_socktype, 0), "socket");
  must(setsockopt(from, SOL_SOCKET, SO_SNDBUFFORCE, &room, sizeof room), "setsockopt");
  must(connect(from, place->ai_addr, place->ai_addrlen), "connect");
  if (is_bulk) to = must(accept(to, NULL, NULL), "accept");
}

static void unplug(void) {
  plug(RTM_DELQDISC, sender_port, 0);
  plug(RTM_DELQDISC, receiver_port, 0);
}

int main(int count, char **words) {
  if (count != 8) errx(2, "see the head of meter.c");
  is_bulk = strcmp(words[1], "bulk") == 0;
  connect_ends(words[2], words[3], words[4]);
  enter(words[5]);
  netlink = must(socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE), "socket");
  schedstat = must(open("/proc/schedstat", O_RDONLY), "/proc/schedstat");
  sender_port = if_nametoindex(words[6]);
  receiver_port = if_nametoindex(words[7]);
  plug(RTM_NEWQDISC, sender_port, TCQ_PLUG_LIMIT);
  plug(RTM_NEWQDISC, receiver_port, TCQ_PLUG_LIMIT);
  atexit(unplug);

  int units = is_bulk ? BULK_BYTES : DATAGRAMS;
  double empty[2], loaded[2];
  medians(0, empty);
  // The last ones send nothing new, so that TCP catches up.
  for (int round = 0; round < UNCOUNTED_ROUNDS; round++) {
    sender_turn(round < UNCOUNTED_ROUNDS - 2 ? units : 0, 0);
    receiver_turn(0, 0);
  }
  medians(units, loaded);
  printf("%f %f\n", (loaded[0] - empty[0]) / units, (loaded[1] - empty[1]) / units);
}
