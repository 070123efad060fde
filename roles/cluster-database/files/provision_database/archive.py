"""Runs pgBackRest, and archives WAL within a bound."""

import fcntl
import json
from pathlib import Path
from typing import Optional

from .host import ADMIN, Json, Refusal, control_value, path, run, settings
from .repository import repository_options

_SEGMENT_MB = 16
# pgBackRest's codes for "ok" and "no valid backups".
_USABLE_STANZA = [0, 2]
# Exists from the first dropped WAL file until the next backup.
GAP_FILE = "wal-dropped"
_ERROR_FILE = "archive-error"


def own_stanza() -> str:
    """Each initdb gets a stanza of its own, so a rebuilt cluster never touches the backups of the lost one."""
    return f"cluster-{control_value('Database system identifier')}"


def disabled_because() -> Optional[str]:
    try:
        repository_options(settings()["repository"])
    except Refusal as refusal:
        return str(refusal)
    return None


def environment(stanza: Optional[str], data: Optional[Path] = None) -> dict[str, str]:
    """Unlike arguments, these options may be secret or belong to another command."""
    options = {
        **{f"repo1-{name}": value for name, value in repository_options(settings()["repository"]).items()},
        **({"stanza": stanza} if stanza else {}),
        "config": "/dev/null",
        "config-include-path": str(path("pgbackrest/conf.d")),
        "lock-path": str(path("pgbackrest")),
        "spool-path": str(path("pgbackrest")),
        "log-level-console": "off",
        "log-level-file": "off",
        "log-level-stderr": "warn",
        "log-timestamp": "n",
        "io-timeout": "20",
        "compress-type": "zst",
        "start-fast": "y",
        "repo1-bundle": "y",
        "repo1-retention-full-type": "time",
        "repo1-retention-full": settings()["recoveryDays"],
        "pg1-path": data or path("data"),
        "pg1-port": settings()["ports"]["postgres"],
        "pg1-socket-path": path("sockets"),
        "pg1-user": ADMIN,
        "pg1-database": "template1",
    }
    return {f"PGBACKREST_{name.upper().replace('-', '_')}": str(value) for name, value in options.items()}


def pgbackrest(*argv: str, timeout: Optional[float] = None) -> str:
    return run(["pgbackrest", *argv], environment(own_stanza()), timeout)


def create_stanza() -> None:
    """Skips an existing stanza, because stanza-create fails while a backup runs."""
    with path("pgbackrest/create.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        [stanza] = json.loads(pgbackrest("info", "--output=json", timeout=120))
        if stanza["status"]["code"] in _USABLE_STANZA:
            return
        # An interrupted attempt leaves files that block every later one. Without a backup, they restore nothing.
        if not pgbackrest("repo-ls", f"backup/{own_stanza()}", timeout=60).strip():
            pgbackrest("repo-rm", "--recurse", f"archive/{own_stanza()}", timeout=600)
        pgbackrest("stanza-create", timeout=120)


def _waiting_files() -> list[Path]:
    return sorted(path("data/pg_wal/archive_status").glob("*.ready"))


def push(file: str) -> None:
    """PostgreSQL's archive_command. Drops the oldest WAL before an unreachable repository fills the disk."""
    is_over_limit = len(_waiting_files()) * _SEGMENT_MB > settings()["maxWalMb"]
    if disabled_because() or (is_over_limit and not file.endswith(".history")):
        path(GAP_FILE).touch()
        return
    try:
        pgbackrest("archive-push", file, timeout=60)
    except Refusal as refusal:
        path(_ERROR_FILE).write_text(str(refusal))
        raise
    path(_ERROR_FILE).unlink(missing_ok=True)


def changed_at(file: Path) -> Optional[int]:
    try:
        return int(file.stat().st_mtime * 1000)
    except FileNotFoundError:
        return None


def backlog(older_than: int) -> Optional[Json]:
    """Describes the oldest WAL file that waits for the repository, if it was complete before that time."""
    since = min(filter(None, map(changed_at, _waiting_files())), default=older_than)
    if since >= older_than:
        return None
    try:
        return {"since": since, "message": path(_ERROR_FILE).read_text()}
    except FileNotFoundError:
        return {"since": since, "message": "WAL is written faster than the repository accepts it"}
