"""Calls the HTTPS APIs of the database hosts: Patroni's, and the others with the same certificate."""

import http.client
import json
import ssl
import time
from typing import Callable, Optional, TypeVar

from .host import CA, CERTIFICATE, Json, Refusal, settings

T = TypeVar("T")


def request(
    address: str, port: str, line: str, body: Optional[Json] = None, timeout: float = 5
) -> tuple[int, str]:
    context = ssl.create_default_context(cafile=CA)
    context.load_cert_chain(CERTIFICATE)
    connection = http.client.HTTPSConnection(
        address, settings()["ports"][port], timeout=timeout, context=context
    )
    try:
        method, target = line.split()
        connection.request(method, target, None if body is None else json.dumps(body))
        response = connection.getresponse()
        return response.status, response.read().decode(errors="replace")
    except (OSError, http.client.HTTPException) as error:
        return 0, str(error)
    finally:
        connection.close()


def call(host: str, line: str, body: Optional[Json] = None, timeout: float = 5) -> str:
    """Repeats a request that is safe to repeat, because Patroni closes its port during a reload."""
    for _ in range(1 if line.startswith("POST") else 10):
        status, text = request(settings()["hosts"][host], "health", line, body, timeout)
        if status != 0:
            break
        time.sleep(1)
    if not 200 <= status < 300:
        raise Refusal(f"Patroni on {host}: {text.strip()}; see journalctl -u provision-patroni there")
    return text


def member(host: str, timeout: float = 5) -> Json:
    """The host's own view, which needs no etcd."""
    status, text = request(settings()["hosts"][host], "health", "GET /patroni", timeout=timeout)
    return json.loads(text) if status in [200, 503] else {"state": "stopped"}


def role_of(found: Json) -> str:
    if found.get("state") != "running":
        return "stopped"
    return "primary" if found.get("role") in ["master", "primary"] else "replica"


def find_primary() -> Optional[str]:
    for host, address in settings()["hosts"].items():
        status, text = request(address, "health", "GET /primary", timeout=2)
        if status == 200 and role_of(json.loads(text)) == "primary":
            return host
    return None


def wait_until(probe: Callable[[], Optional[T]], seconds: float, failure: str) -> T:
    deadline = time.monotonic() + seconds
    while not (found := probe()):
        if time.monotonic() > deadline:
            raise Refusal(f"{failure} after {seconds} seconds: see journalctl -u provision-patroni")
        time.sleep(0.25)
    return found
