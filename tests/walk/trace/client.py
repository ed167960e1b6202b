"""client.py NAME 4|6 tcp|udp SECONDS TIMES: ends with 0 if the server of probe.py answers in full each time."""
import socket, sys

name, family, protocol, seconds, times = sys.argv[1:]
for _ in range(int(times)):
    with socket.socket(
        socket.AF_INET if family == "4" else socket.AF_INET6,
        socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM,
    ) as client:
        client.settimeout(float(seconds))
        client.connect((name, 80))
        if protocol == "udp":
            client.send(b"hello")
        answer = client.recv(200) if protocol == "udp" else client.makefile("rb").read()
        assert answer.split()[-1].decode() == name
