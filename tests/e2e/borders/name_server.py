"""The name server of a lab's outside. Usage: name_server.py ADDRESS

The first label of a name is its address: 203-0-113-7.example.com, or nas-203-0-113-7. A name with "cdn" leads there by a CNAME.
One with "alias" has a CNAME that can be asked for by itself. SRV and MX lead to the first address in their names.
TTLs are 0 to 5 seconds.
"""
import re
import socket
import struct
import sys

EDGE = b"\x04edge\x07example\x03net\x00"
QUESTION = b"\xc0\x0c"


def record(owner, kind, ttl, data):
    return owner + struct.pack("!HHIH", kind, 1, ttl, len(data)) + data


def answers(query, end):
    label = query[13:13 + query[12]].decode().removeprefix("nas-")
    kind = struct.unpack("!H", query[end - 4:end - 2])[0]
    found = re.search(rb"\d+-\d+-\d+-\d+", query[12:end])
    target = found and bytes([len(found[0])]) + found[0] + b"\x04real" + EDGE[5:]
    if kind in (15, 33):
        head = b"\x00\x01" if kind == 15 else struct.pack("!3H", 1, 1, 80)
        return [record(QUESTION, kind, 5, head + target)] if target else []
    if b"alias" in query and target:
        address = socket.inet_aton(found[0].decode().replace("-", "."))
        return [record(QUESTION, 5, 60, target)] + [record(target, 1, 1, address)] * (kind == 1)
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
