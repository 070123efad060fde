"""Runs long commands in the background, and remembers their results."""

import threading
import uuid
from collections import deque
from typing import Callable

from .archive import disabled_because
from .host import Json, Refusal
from .recovered_server import Report

_latest: deque[Json] = deque(maxlen=50)
_lock = threading.Lock()


def latest() -> list[Json]:
    with _lock:
        return [dict(one) for one in _latest]


def start(action: str, databases: list[str], work: Callable[[Report], str]) -> Json:
    reason = disabled_because()
    if reason is not None:
        raise Refusal(f"the databases have no backups, because {reason}")
    operation: Json = {"id": str(uuid.uuid4()), "action": action, "databases": databases, "state": "running"}

    def report(message: str) -> None:
        operation["message"] = message

    def finish() -> None:
        try:
            operation.update(message=work(report), state="done")
        except Exception as error:
            operation.update(message=str(error).strip(), state="failed")
        print(f"{action}: {operation['message']}")

    report("Starting")
    with _lock:
        for other in _latest:
            if other["state"] == "running" and set(other["databases"]) & set(databases):
                raise Refusal(
                    f"{', '.join(other['databases'])} is being restored: wait until that has finished"
                )
        _latest.append(operation)
    threading.Thread(target=finish, daemon=True).start()
    return dict(operation)
