"""
A client with OpenSSL's TLS: unlike the runtime's own, it resumes a session on request, and says whether it did.

Its argument is a JSON file with `identity`, the path of a key and certificate or null, and `requests`, each a pair of
texts. It sends the first text on a new session, and the second on that session resumed. It prints the answers as JSON;
the second is null if the server has given no ticket.
"""
import json
import random
import socket
import ssl
import sys


def ask(context, request, session):
    # Strangers of one address would have to wait for their turns.
    source = f"127.1.{random.randrange(256)}.{random.randrange(1, 255)}"
    plain = socket.create_connection(("127.0.0.1", 7443), 30, (source, 0))
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    with context.wrap_socket(plain, session=session) as tls:
        is_resumed = tls.session_reused
        text = b""
        try:
            tls.sendall(request.encode())
            # A stream has no end, so only refusals are read whole.
            while not text.startswith((b"HTTP/1.1 1", b"HTTP/1.1 2")) and (part := tls.recv(65536)):
                text += part
        except (ConnectionError, ssl.SSLError):
            pass
        return {"isResumed": is_resumed, "text": text.decode("latin1")}, tls.session


with open(sys.argv[1]) as file:
    order = json.load(file)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.check_hostname = False
context.verify_mode = ssl.CERT_NONE
# Otherwise OpenSSL forgets a session whose connection was cut.
context.options |= ssl.OP_IGNORE_UNEXPECTED_EOF
if order["identity"] is not None:
    context.load_cert_chain(order["identity"])
answers = []
for first, second in order["requests"]:
    answer, session = ask(context, first, None)
    answers.append([answer, ask(context, second, session)[0] if session.has_ticket else None])
json.dump(answers, sys.stdout)
