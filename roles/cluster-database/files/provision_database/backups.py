"""Takes backups, and reports the recovery window."""

import json
import threading
from typing import Optional

from .archive import (
    GAP_FILE,
    backlog,
    changed_at,
    create_stanza,
    disabled_because,
    environment,
    own_stanza,
    pgbackrest,
)
from .host import Json, Refusal, format_time, now, path, run
from .session import Session, update_state

DAY = 86_400_000
_NIGHTLY_AT = 3 * 3_600_000
_BACKLOG_LIMIT = 120_000

_lock = threading.Lock()
# This cluster's backups when the repository last responded. A status request must not wait for it.
_known: list[Json] = []
_failure: Optional[str] = None


def start_of(backup: Json) -> int:
    return backup["timestamp"]["start"] * 1000


def end_of(backup: Json) -> int:
    """The first time that the backup can restore. pgBackRest records whole seconds."""
    return (backup["timestamp"]["stop"] + 1) * 1000


def stanzas() -> list[Json]:
    found: list[Json] = json.loads(run(["pgbackrest", "info", "--output=json"], environment(None), 120))
    # pgBackRest reports an unreachable repository as a stanza's status.
    for repository in [repository for stanza in found for repository in stanza.get("repo", [])]:
        if repository["status"]["code"] == 99:
            raise Refusal(f"the backup repository cannot be read: {repository['status']['message']}")
    return found


def refresh() -> list[Json]:
    global _known
    own = own_stanza()
    _known = [backup for stanza in stanzas() if stanza["name"] == own for backup in stanza["backup"]]
    return _known


def flush() -> None:
    """Archives all WAL so far. Recovery reaches a time only if a later commit follows it."""
    with Session() as session:
        session.rows("SET synchronous_commit = local")
        session.rows("SELECT pg_current_xact_id()")
    pgbackrest("check")


def is_due(state: Json, gap_at: Optional[int], time: int) -> bool:
    """A failover also needs a backup, because the former primary may not have archived its last WAL."""
    last_night = time - (time - _NIGHTLY_AT) % DAY
    events = [last_night, state.get("change", {}).get("at", 0) // 1000 * 1000]
    return gap_at is not None or not _known or start_of(_known[-1]) < max(events)


def take() -> str:
    global _failure
    with _lock:
        try:
            create_stanza()
            gap_at = changed_at(path(GAP_FILE))
            is_full = all(one["type"] != "full" or start_of(one) < now() - 6.5 * DAY for one in refresh())
            pgbackrest("backup", f"--type={'full' if is_full else 'diff'}")
            end = end_of(refresh()[-1])
        except Refusal as refusal:
            _failure = str(refusal)
            raise
        _failure = None
        if gap_at is not None and gap_at == changed_at(path(GAP_FILE)):
            update_state(gapEndedAt=end)
            path(GAP_FILE).unlink()
        return f"Took a backup at {format_time(end)}"


def describe(state: Json) -> Json:
    reason = disabled_because()
    if reason is not None:
        return {"disabledBecause": reason}
    backups, gap_at = _known, changed_at(path(GAP_FILE))
    failure = backlog(now() - _BACKLOG_LIMIT)
    if gap_at is not None and backups:
        dropped = "WAL was dropped to protect the disk, so recovery needs a new backup"
        failure = {"since": gap_at, "message": f"{failure['message']}. {dropped}" if failure else dropped}
    described = {
        "archiveFailure": failure,
        "backupFailure": _failure,
        "verification": state.get("verification"),
    }
    if backups:
        first, last = max(end_of(backups[0]), state.get("gapEndedAt", 0)), end_of(backups[-1])
        end = last if gap_at else failure["since"] if failure else now()
        described |= {"lastBackupAt": last, "window": {"from": first, "to": max(first, end)}}
    return {name: value for name, value in described.items() if value is not None}
