"""The control service's periodic work. A loop that waits for the repository delays no other."""

import threading
import time
from typing import Callable

from . import backups, catalog, patroni, replication, restore
from .archive import GAP_FILE, changed_at, disabled_because
from .host import now, path, settings
from .session import Session

_RETRY_SECONDS = 60
_REFRESH_SECONDS = 3_600
_HOUR = 3_600_000

unreachable_voters: list[str] = []
_next_refresh = 0.0
_next_attempt = 0.0


def _probe_voters() -> None:
    voters = settings()["voters"].items()
    unreachable_voters[:] = [
        name for name, address in voters if patroni.request(address, "etcd", "GET /version")[0] != 200
    ]


def _back_up() -> None:
    """The first backup waits for a database, so that an empty cluster never hides a lost one's data."""
    global _next_attempt, _next_refresh
    if patroni.role_of(patroni.member(settings()["name"])) != "primary":
        _next_refresh = 0
        return
    state = replication.record_primary()
    with Session() as session:
        if disabled_because() or not catalog.existing(session) or time.monotonic() < _next_attempt:
            return
    _next_attempt = time.monotonic() + _RETRY_SECONDS
    if time.monotonic() >= _next_refresh:
        backups.refresh()
        _next_refresh = time.monotonic() + _REFRESH_SECONDS
    if backups.is_due(state, changed_at(path(GAP_FILE)), now()):
        print(backups.take())
    verification = state.get("verification", {"at": 0})
    if now() - verification["at"] > (_HOUR if "failure" in verification else 7 * backups.DAY):
        print(restore.verify(lambda _: None))
    _next_attempt = 0


def _repeat(work: Callable[[], None], seconds: float) -> None:
    while True:
        try:
            work()
        except Exception as error:
            print(f"{work.__name__.strip('_')}: {str(error).strip()}")
        time.sleep(seconds)


def start() -> None:
    for work, seconds in [(_probe_voters, 10), (_back_up, 5), (replication.copy_again_if_stranded, 30)]:
        threading.Thread(target=_repeat, args=(work, seconds), daemon=True).start()
