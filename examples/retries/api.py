import http.client, json, ssl, subprocess, time, uuid

login = json.loads(subprocess.check_output(["agent", "login", "--json"]))
files, managers = login["directory"], login["managers"]
tls = ssl.create_default_context(cafile=f"{files}/roots.pem")
tls.load_cert_chain(f"{files}/certificate.pem", f"{files}/key.pem")

def api(method, route, body=None):
    headers = {"Content-Type": "application/json", "Idempotency-Key": str(uuid.uuid4())}
    for attempt in range(60):
        client = http.client.HTTPConnection(managers[0], timeout=30)
        try:
            client.connect()
            client.sock = tls.wrap_socket(client.sock, server_hostname=login["serverName"])
            client.request(method, f"/v1{route}", None if body is None else json.dumps(body), headers)
            response = client.getresponse()
            failure = text = response.read()
            if response.status not in (421, 429, 503):
                return response.status, json.loads(text or "null")
        except (OSError, http.client.HTTPException) as error:
            failure = error
        finally:
            client.close()
        managers.append(managers.pop(0))
        time.sleep(1)
    raise RuntimeError(failure)
