"""Traffic for the benchmark `lines`. It is Python because Deno's sockets can neither set a DSCP nor read TCP_INFO.

flows.py serve
flows.py ADDRESS SECONDS FLOW...    runs the flows at once, and prints their results as JSON
"""
import json
import select
import socket
import socketserver
import struct
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from threading import Thread

ECHO_PORT, DISCARD_PORT = 7, 9
CS1, EF = 8, 46
TIMEOUT_SECONDS = 25


class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        try:
            while chunk := self.request.recv(1 << 18):
                if self.server.server_address[1] == ECHO_PORT:
                    self.request.sendall(chunk)
        except ConnectionError:
            pass


def serve():
    socketserver.TCPServer.request_queue_size = 128
    for port in (ECHO_PORT, DISCARD_PORT):
        Thread(target=socketserver.ThreadingTCPServer(("", port), Handler).serve_forever).start()
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind(("", ECHO_PORT))
    while True:
        payload, sender = udp.recvfrom(2048)
        udp.sendto(payload, sender)


class Flows:
    def __init__(self, address, seconds):
        self.address = address
        self.seconds = seconds
        self.deadline = time.monotonic() + seconds
        self.pool = ThreadPoolExecutor(128)

    def remaining(self):
        return max(0, self.deadline - time.monotonic())

    def dial(self, port, dscp=0, kind=socket.SOCK_STREAM):
        client = socket.socket(type=kind)
        client.setsockopt(socket.IPPROTO_IP, socket.IP_TOS, dscp << 2)
        client.settimeout(TIMEOUT_SECONDS)
        client.connect((self.address, port))
        return client

    def backup(self):
        return self.streams(8, CS1)

    def upload(self):
        return self.streams(4, 0)

    def streams(self, count, dscp):
        clients = list(self.pool.map(lambda _: self.dial(DISCARD_PORT, dscp), range(count)))
        chunk = bytes(1 << 16)
        while self.remaining():
            for client in select.select([], clients, [], self.remaining())[1]:
                client.send(chunk)
        acked = packets = 0
        for client in clients:
            # tcpi_bytes_acked and tcpi_segs_out
            counts = struct.unpack("120xQ8xI", client.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 140))
            acked += counts[0]
            packets += counts[1]
            # Discard unsent data, which would spill into the next measurement.
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            client.close()
        return {"kbit": round(acked / 125 / self.seconds), "packets": packets}

    def call(self):
        client = self.dial(ECHO_PORT, EF, socket.SOCK_DGRAM)
        sent = received = 0
        while self.remaining():
            client.send(bytes(160))
            sent += 1
            time.sleep(0.04)
            while received < sent and select.select([client], [], [], 0 if self.remaining() else 3)[0]:
                client.recv(2048)
                received += 1
        return {"sent": sent, "lost": sent - received}

    def payments(self):
        def pay():
            start = time.monotonic()
            with self.dial(ECHO_PORT) as client:
                client.sendall(bytes(100))
                if not client.recv(100):
                    raise ConnectionResetError()
            return 1000 * (time.monotonic() - start)

        attempts = []
        while self.remaining():
            attempts.append(self.pool.submit(pay))
            time.sleep(0.5)
        times = [attempt.result() for attempt in attempts if attempt.exception() is None]
        return {"timesMs": times, "failed": len(attempts) - len(times)}

    def sessions(self):
        """Four idle connections, which reconnect after a reset."""
        clients = [self.dial(ECHO_PORT) for _ in range(4)]
        resets = 0
        while self.remaining():
            for client in select.select(clients, [], [], 0.5)[0]:
                clients.remove(client)
                resets += 1
            try:
                while len(clients) < 4:
                    clients.append(self.dial(ECHO_PORT))
            except OSError:
                pass
        return {"resets": resets}


if sys.argv[1] == "serve":
    serve()
else:
    flows = Flows(sys.argv[1], float(sys.argv[2]))
    running = {name: flows.pool.submit(getattr(flows, name)) for name in sys.argv[3:]}
    print(json.dumps({name: flow.result() for name, flow in running.items()}))
