"""Answers each POST with its host name, after using the given seconds of CPU. Drops open requests when stopped."""

import http.server
import socket
import sys
import time


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        until = time.thread_time() + float(sys.argv[1])
        while time.thread_time() < until:
            pass
        time.sleep(0.2)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(socket.gethostname().encode())

    def log_message(self, *_: object) -> None:
        pass


http.server.ThreadingHTTPServer.request_queue_size = 128
http.server.ThreadingHTTPServer(("", 5000), Handler).serve_forever()
