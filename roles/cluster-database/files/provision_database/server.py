"""Serves the commands over HTTPS, to clients with a certificate from the databases' CA."""

import json
import socket
import ssl
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import psycopg2

from . import commands, recovered_server, upkeep
from .host import CA, CERTIFICATE, Refusal, settings

_MAX_BODY_BYTES = 2**20


class _Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        try:
            body = self.rfile.read(min(int(self.headers.get("Content-Length", 0)), _MAX_BODY_BYTES))
            status, reply = 200, commands.answer(self.path.lstrip("/"), json.loads(body or "{}"))
        except (Refusal, psycopg2.Error, ValueError) as error:
            status, reply = 409, {"error": str(error).strip()}
        content = json.dumps(reply).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, format: str, *args: Any) -> None:
        """Marathon's audit log has the changes. Status requests would flood the journal."""


class _Server(ThreadingHTTPServer):
    def __init__(self, address: str) -> None:
        self.address_family = socket.AF_INET6 if ":" in address else socket.AF_INET
        self.tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=CA)
        self.tls.load_cert_chain(CERTIFICATE)
        self.tls.verify_mode = ssl.CERT_REQUIRED
        super().__init__(("", settings()["ports"]["control"]), _Handler)

    def server_bind(self) -> None:
        """HTTPServer's own would wait for a reverse DNS lookup."""
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(self.server_address)

    def finish_request(self, request: Any, client_address: Any) -> None:
        """Runs in the connection's thread, so a slow handshake delays nobody else."""
        request.settimeout(30)
        try:
            with self.tls.wrap_socket(request, server_side=True) as secured:
                super().finish_request(secured, client_address)
        except OSError as error:
            print(f"connection from {client_address[0]}: {error}")


def serve() -> None:
    recovered_server.remove_leftovers()
    upkeep.start()
    _Server(settings()["hosts"][settings()["name"]]).serve_forever()
