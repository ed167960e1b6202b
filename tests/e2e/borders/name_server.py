"""The name server of a lab's outside. Usage: name_server.py ADDRESS

The first label of a name is its address: 203-0-113-7.example.com. A name with "cdn" leads there by a CNAME.
TTLs are 0 to 5 seconds.
"""
import socket
import struct
import sys

EDGE = b"\x04edge\x07example\x03net\x00"
QUESTION = b"\xc0\x0c"


def record(owner, kind, ttl, data):
    return owner + struct.pack("!HHIH", kind, 1, ttl, len(data)) + data


def answers(query, end):
    label = query[13:13 + query[12]].decode()
    kind = struct.unpack("!H", query[end - 4:end - 2])[0]
    family, separator = (socket.AF_INET6, ":") if kind == 28 else (socket.AF_INET, ".")
    try:
        data = socket.inet_pton(family, label.replace("-", separator))
    except OSError:
        return []
    if b"cdn" in query:
        return [record(QUESTION, 5, 60, EDGE), record(EDGE, kind, data[-1] % 6, data)]
    return [record(QUESTION, kind, data[-1] % 6, data)]


server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind((sys.argv[1], 53))
while True:
    query, client = server.recvfrom(2048)
    end = query.index(0, 12) + 5
    records = answers(query, end)
    header = query[:2] + struct.pack("!5H", 0x8180, 1, len(records), 0, 0)
    server.sendto(header + query[12:end] + b"".join(records), client)
