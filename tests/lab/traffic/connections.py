"""Opens and keeps many connections.

serve PORT                   echoes on TCP and UDP, in both families
hold tcp|udp HOST PORT N     prints how many of N were answered, reset and lost; then, for each line of input, how many still echo
keep HOST PORT N             opens N connections, and sends nothing until its input ends
half-close HOST PORT N       opens N connections and ends its side of each; then prints how many were answered
abandon HOST PORT N          makes N attempts, and closes each at once
leak HOST PORT N SECONDS     tries N connections a second, and closes none
lookups SERVER N SECONDS     sends N queries a second for names below "slow", and reads no answer
churn HOST PORT HELD N       keeps HELD open, and prints how many of N short connections a second were made, and how many were refused
"""
import resource, selectors, socket, sys, time

verb, *args = sys.argv[1:]
resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)


def serve(port):
    ready = selectors.DefaultSelector()
    listener = socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True, backlog=4096)
    datagrams = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
    datagrams.bind(("::", port))
    for one in listener, datagrams:
        ready.register(one, selectors.EVENT_READ)
    while True:
        for key, _ in ready.select():
            one = key.fileobj
            if one is listener:
                ready.register(listener.accept()[0], selectors.EVENT_READ)
            elif one is datagrams:
                one.sendto(*one.recvfrom(1))
            else:
                try:
                    if one.send(one.recv(1)):
                        continue
                except OSError:
                    pass
                ready.unregister(one)
                one.close()


def connect(kind, host, port):
    one = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, kind)
    one.settimeout(3)
    one.connect((host, int(port)))
    return one


def echoes(one):
    try:
        return one.send(b"x") and one.recv(1) == b"x"
    except OSError:
        return False


def hold(protocol, host, port, count):
    kept, reset = [], 0
    for _ in range(int(count)):
        try:
            one = connect(socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM, host, port)
            if echoes(one):
                kept.append(one)
        except ConnectionRefusedError:
            reset += 1
        except OSError:
            pass
    print(f"{len(kept)} made, {reset} reset, {int(count) - len(kept) - reset} lost", flush=True)
    for _ in sys.stdin:
        print(f"{sum(map(echoes, kept))} open", flush=True)


def keep(host, port, count):
    kept = [connect(socket.SOCK_STREAM, host, port) for _ in range(int(count))]
    print(f"{len(kept)} made", flush=True)
    sys.stdin.read()


def half_close(host, port, count):
    kept = [connect(socket.SOCK_STREAM, host, port) for _ in range(int(count))]
    for one in kept:
        one.shutdown(socket.SHUT_WR)
        one.settimeout(60)
    print(f"{len(kept)} made", flush=True)
    print(f"{sum(len(one.recv(1)) for one in kept)} answered", flush=True)
    sys.stdin.read()


def abandon(host, port, count):
    for _ in range(int(count)):
        with socket.socket() as one:
            one.settimeout(0.02)
            one.connect_ex((host, int(port)))


def churn(host, port, held, count):
    kept = [connect(socket.SOCK_STREAM, host, port) for _ in range(int(held))]
    began, refused = time.monotonic(), 0
    for _ in range(int(count)):
        try:
            with connect(socket.SOCK_STREAM, host, port) as one:
                echoes(one)
        except ConnectionRefusedError:
            refused += 1
    print(round((int(count) - refused) / (time.monotonic() - began)), refused)
    for one in kept:
        one.close()


def leak(host, port, count, seconds):
    kept = []
    for _ in range(int(count) * int(seconds)):
        try:
            kept.append(connect(socket.SOCK_STREAM, host, port))
        except OSError:
            pass
        time.sleep(1 / int(count))


def lookups(server, count, seconds):
    one = connect(socket.SOCK_DGRAM, server, 53)
    for number in range(int(count) * int(seconds)):
        name = b"\4slow\10%08d\7example\0" % number
        one.send((number % 65536).to_bytes(2, "big") + b"\1\0\0\1" + bytes(6) + name + b"\0\1\0\1")
        if (number + 1) % int(count) == 0:
            time.sleep(1)


if verb == "serve":
    serve(int(args[0]))
else:
    {"hold": hold, "keep": keep, "half-close": half_close, "abandon": abandon, "churn": churn, "leak": leak, "lookups": lookups}[verb](*args)
