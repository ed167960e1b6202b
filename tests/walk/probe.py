"""The walk's server and client. One small process serves a party, and one asks all probes of a machine.

serve ID [PIDFILE]   answers with ID on TCP 80, TCP 81 and UDP 80, and on the port of its role;
                     echoes on TCP 7, and on SIGUSR2 opens the stream that /run/ID.stream describes
names ADDRESS        a name server that knows no name
ask FILE             sends the probes of a JSON file at once, and prints their answers
"""
import _thread, os, select, signal, socket, struct, sys, time
from socket import AF_INET, AF_INET6, IPPROTO_IPV6, SOCK_DGRAM, SOCK_STREAM, SOL_SOCKET

# An answer by TCP fills packets, so that a wrong MTU shows.
ANSWER_BYTES = 3000
ECHO_PORT = 7
SILENCE = "silence"
SIOCGIFMTU = 0x8921
QUERY_TYPES = {"A": 1, "AAAA": 28}


def open_socket(family, kind):
    opened = socket.socket(family, kind)
    opened.setblocking(False)
    return opened


def echo(connection):
    with connection:
        while data := connection.recv(9000):
            connection.sendall(data)


def stream(path):
    """Logs a dot for each echo. It runs inside the server, so that it ends with its workload."""
    def settings():
        with open(path) as file:
            return file.read().split()

    address, log_path, _ = settings()
    with open(log_path, "ab", 0) as log, socket.socket() as client:
        try:
            client.connect((address, ECHO_PORT))
            # Half an hour at most, or until a new stream replaces this one.
            for _ in range(3600):
                _, current_log, text = settings()
                if current_log != log_path:
                    break
                # Exactly one segment: a bridge does not compare a GSO burst with the MTU.
                segment = text.encode().ljust(client.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG))
                client.sendall(segment)
                if client.recv(len(segment), socket.MSG_WAITALL) != segment:
                    raise OSError("the echo differs")
                log.write(b".")
                time.sleep(0.5)
        except OSError as error:
            log.write(str(error).encode())


def serve(name, pid_file=None):
    # The first process of a container has no default action.
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    signal.signal(signal.SIGUSR2, lambda *_: _thread.start_new_thread(stream, (f"/run/{name}.stream",)))
    udp = open_socket(AF_INET6, SOCK_DGRAM)
    udp.setsockopt(IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 1)
    udp.bind(("", 80))
    servers = [udp]
    for port in (ECHO_PORT, 80, 81, 82 + ord(name[-1]) % 2):
        servers.append(open_socket(AF_INET6, SOCK_STREAM))
        servers[-1].bind(("", port))
        servers[-1].listen(512)
    if pid_file:
        with open(pid_file, "w") as file:
            file.write(str(os.getpid()))
    while True:
        for ready in select.select(servers, [], [])[0]:
            try:
                if ready is udp:
                    data, [(level, kind, info)], _, peer = udp.recvmsg(200, 200)
                    # From the address that was asked, by any interface.
                    source = (level, kind, info[:16] + bytes(4))
                    udp.sendmsg([data + b" " + name.encode()], [source], 0, peer)
                elif ready.getsockname()[1] == ECHO_PORT:
                    _thread.start_new_thread(echo, ready.accept()[:1])
                else:
                    with ready.accept()[0] as connection:
                        connection.send(name.encode().ljust(ANSWER_BYTES))
            except OSError:
                pass


def names(address):
    server = socket.socket(AF_INET, SOCK_DGRAM)
    server.bind((address, 53))
    while True:
        query, peer = server.recvfrom(4096)
        head = query[:2] + struct.pack("!5H", 0x8183, 1, 0, 0, 0)
        server.sendto(head + query[12:query.index(0, 12) + 5], peer)


def addresses_in(message):
    at, found = message.index(0, 12) + 5, []
    for _ in range(message[7]):
        at = at + 2 if message[at] >= 192 else message.index(0, at) + 1
        size = message[at + 9]
        at += 10 + size
        found.append(socket.inet_ntop(AF_INET if size == 4 else AF_INET6, message[at - size:at]))
    return ",".join(sorted(found)) or "none"


def send(client, kind, to, port, text):
    import zlib
    if kind == "udp":
        # Always from the same port, so that a stale entry of conntrack shows.
        client.setsockopt(SOL_SOCKET, socket.SO_REUSEADDR, 1)
        client.bind(("", 61000 + zlib.crc32(f"{to} {port}".encode()) % 4000))
    try:
        client.connect((to, port))
    except BlockingIOError:
        pass
    if kind == "udp":
        client.send(text.encode() or b"hello")
    elif kind in QUERY_TYPES:
        labels = b"".join(bytes([len(label)]) + label.encode() for label in text.split("."))
        head = struct.pack("!6H", client.fileno(), 0x100, 1, 0, 0, 0)
        client.send(head + labels + struct.pack("!BHH", 0, QUERY_TYPES[kind], 1))


def ask(path):
    import ctypes, fcntl, json, resource
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    setns = ctypes.CDLL(None).setns
    with open(path) as file:
        seconds, probes = json.load(file)
    answers, waiting, poll, inside = [SILENCE] * len(probes), {}, select.epoll(), None
    for index, (pid, kind, to, port, text) in enumerate(probes):
        # A party that has ended is an error, and not silence.
        if pid != inside:
            with open(f"/proc/{pid}/ns/net") as namespace:
                assert setns(namespace.fileno(), 0) == 0
            inside = pid
        client = open_socket(AF_INET6 if ":" in to else AF_INET, SOCK_STREAM if kind == "tcp" else SOCK_DGRAM)
        try:
            if kind == "mtu":
                request = fcntl.ioctl(client, SIOCGIFMTU, to.encode().ljust(40, b"\0"))
                answers[index] = str(struct.unpack_from("i", request, 16)[0])
                continue
            send(client, kind, to, port, text)
        except OSError:
            continue
        waiting[client.fileno()] = (client, index, kind, bytearray())
        poll.register(client, select.EPOLLIN)
    end = time.monotonic() + seconds
    while waiting and (events := poll.poll(max(0, end - time.monotonic()))):
        for descriptor, _ in events:
            client, index, kind, received = waiting[descriptor]
            try:
                part = client.recv(9000)
            except OSError:
                part = b""
            received += part
            if part and kind == "tcp" and len(received) < ANSWER_BYTES:
                answers[index] = "half an answer"
                continue
            if part:
                answers[index] = addresses_in(part) if kind in QUERY_TYPES else received.split()[-1].decode()
            del waiting[descriptor]
            client.close()
    print(json.dumps(answers))


{"serve": serve, "names": names, "ask": ask}[sys.argv[1]](*sys.argv[2:])
