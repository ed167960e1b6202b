"""The servers and clients of the Compose walk.

serve NAME PORT       answers each connection with NAME
proxy NAME DIRECTORY  does so on port 80, and logs each shared label that leads to a different container
ask                   reads lists of probes as lines of JSON, and answers each list with one line
"""
import _thread, os, socket, sys, time

SILENCE = "silence"
SITE_LABEL = "walk.site"
MISROUTED_LOG = "/opt/walk/misrouted"
WATCH_SECONDS = 0.1
CLONE_NEWNET = 0x40000000


def serve(name, port):
    server = socket.create_server(("", int(port)), backlog=128)
    while True:
        try:
            with server.accept()[0] as connection:
                connection.send(name.encode())
        except OSError:
            pass


def greeting(address, port, seconds):
    try:
        with socket.socket() as client:
            client.settimeout(seconds)
            client.connect((address, port))
            return client.recv(100).decode() or SILENCE
    except OSError:
        return SILENCE


def resolve(server, name, seconds):
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    query = os.urandom(2) + b"\1\0\0\1\0\0\0\0\0\0" + labels + b"\0\0\1\0\1"
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(seconds)
        client.connect((server, 53))
        client.send(query)
        message = client.recv(4096)
    at, addresses = len(query), []
    for _ in range(message[7]):
        at = at + 2 if message[at] >= 192 else message.index(0, at) + 1
        size = message[at + 9]
        at += 10 + size
        addresses.append(socket.inet_ntoa(message[at - size:at]))
    return addresses


def routes(directory, seconds):
    """Returns the pairs of a site and an address that the discovery socket lists."""
    import json
    with socket.socket(socket.AF_UNIX) as client:
        client.settimeout(seconds)
        client.connect(f"{directory}/docker.sock")
        client.sendall(b"GET /containers/json HTTP/1.0\r\nHost: docker\r\n\r\n")
        answer = b"".join(iter(lambda: client.recv(65536), b""))
    head, _, body = answer.partition(b"\r\n\r\n")
    if head.split()[1:2] != [b"200"]:
        raise OSError(head)
    return {
        (container["Labels"][SITE_LABEL], network["IPAddress"])
        for container in json.loads(body) if SITE_LABEL in container["Labels"]
        for network in container["NetworkSettings"]["Networks"].values()
    }


def proxy(name, directory):
    _thread.start_new_thread(watch, (name, directory))
    serve(name, 80)


def watch(name, directory):
    while True:
        time.sleep(WATCH_SECONDS)
        try:
            for site, address in routes(directory, 1):
                answer = greeting(address, 80, WATCH_SECONDS)
                # Only a route that is listed both before and after the connection has led there.
                if answer not in (site, SILENCE) and (site, address) in routes(directory, 1):
                    with open(MISROUTED_LOG, "a") as log:
                        log.write(f"{name} lists the labels of {site} at {address}, where {answer} answers\n")
        except (OSError, ValueError):
            pass


def answer_to(probe, seconds):
    kind, to, port = probe["kind"], probe["to"], probe.get("port", 80)
    if kind == "connect":
        return greeting(to, port, seconds)
    if kind == "routes":
        found = [f"{site}={greeting(address, 80, seconds)}" for site, address in routes(to, seconds)]
        return " ".join(sorted(found)) or "no routes"
    found = resolve(probe["nameServer"], to, seconds)
    if kind == "name":
        found = {greeting(address, port, seconds) for address in found}
    return " ".join(sorted(found)) or "no address"


def ask():
    import ctypes, json
    from concurrent.futures import ThreadPoolExecutor
    setns = ctypes.CDLL(None).setns

    def send(probe):
        try:
            with open(probe["netns"]) as namespace:
                # Each thread has its own network namespace, and sends nothing from any other.
                if setns(namespace.fileno(), CLONE_NEWNET) != 0:
                    return "no namespace"
            return answer_to(probe, probe["timeoutMs"] / 1000)
        except (OSError, ValueError) as error:
            return getattr(error, "strerror", None) or str(error)

    with ThreadPoolExecutor(200) as pool:
        for line in sys.stdin:
            print(json.dumps(list(pool.map(send, json.loads(line)))), flush=True)


{"serve": serve, "proxy": proxy, "ask": ask}[sys.argv[1]](*sys.argv[2:])
