"""A temporary server that holds the cluster's data as of an earlier time."""

import os
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import datetime, timezone
from typing import Callable, Optional

import psycopg2

from .archive import environment
from .backups import end_of
from .host import Json, Refusal, last_lines, path, program, run, settings
from .session import Session, dsn

Report = Callable[[str], None]

_lock = threading.Lock()
# PostgreSQL would take an unreachable repository for the end of the archive, unless the exit code is above 125.
_FETCH = 'pgbackrest archive-get %f "%p" || exit $(( $? == 1 ? 1 : 255 ))'


def recovered_dsn(database: str = "template1") -> str:
    return dsn(database, host=str(path("recovery")))


def remove_leftovers() -> None:
    shutil.rmtree(path("recovery"), ignore_errors=True)


def require_space(needed: float, purpose: str) -> None:
    """Leaves room for the running server's WAL."""
    needed += settings()["maxWalMb"] * 2**20
    free = shutil.disk_usage(path("")).free
    if free < needed:
        raise Refusal(
            f"{purpose} needs {needed / 2**30:.1f} GiB in {path('')} on {settings()['name']}, which has {free / 2**30:.1f} GiB free: enlarge that disk"
        )


@contextmanager
def recovered_server(stanza: Json, target: Optional[int], report: Report) -> Iterator[Session]:
    """Recovers to `target`, or to the end of the archive. The stanza must have a backup from before it."""
    report("Waiting for another restore or verification")
    with _lock:
        remove_leftovers()
        backup = [one for one in stanza["backup"] if target is None or end_of(one) <= target][-1]
        require_space(backup["info"]["size"], "a copy of all databases")
        data = path("recovery/data")
        data.parent.mkdir(mode=0o700)
        try:
            report(f"Restoring the backup {backup['label']}")
            options = ["--archive-mode=off", f"--set={backup['label']}"]
            if target is not None:
                text = datetime.fromtimestamp(target / 1000, timezone.utc).strftime("%Y-%m-%d %H:%M:%S.%f+00")
                options += ["--type=time", f"--target={text}", "--target-action=promote"]
            variables = environment(stanza["name"], data)
            run(["pgbackrest", "restore", *options], variables)
            report("Replaying WAL")
            with _running(variables) as server, _await_promotion(server) as session:
                yield session
        finally:
            remove_leftovers()


@contextmanager
def _running(variables: dict[str, str]) -> Iterator["subprocess.Popen[bytes]"]:
    path("recovery/hba.conf").write_text("local all all trust\n")
    overrides = {
        "listen_addresses": "",
        "port": settings()["ports"]["postgres"],
        "unix_socket_directories": path("recovery"),
        "hba_file": path("recovery/hba.conf"),
        "ident_file": "/dev/null",
        "restore_command": _FETCH,
        "archive_mode": "off",
        "primary_conninfo": "",
        "synchronous_standby_names": "",
        "ssl": "off",
        "fsync": "off",
        "autovacuum": "off",
        "shared_buffers": "128MB",
        "wal_keep_size": 0,
        # Keeps subscriptions and extensions, such as pg_cron, from acting on the copy.
        "max_worker_processes": 0,
        "hot_standby": "off",
        "logging_collector": "off",
        "log_destination": "stderr",
    }
    argv = [program("postgres"), "-D", str(path("recovery/data"))]
    with path("recovery/log").open("wb") as log:
        server = subprocess.Popen(
            [*argv, *(f"--{name}={value}" for name, value in overrides.items())],
            env={**os.environ, **variables},
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
        )
    try:
        yield server
    finally:
        server.send_signal(signal.SIGQUIT)
        server.wait()


def _await_promotion(server: "subprocess.Popen[bytes]") -> Session:
    """Without hot_standby, the server accepts no connection during recovery."""
    while server.poll() is None:
        with suppress(psycopg2.OperationalError):
            return Session(recovered_dsn())
        time.sleep(0.5)
    lines = path("recovery/log").read_text(errors="replace").splitlines()
    last = "".join([line.partition("LOG:")[2] for line in lines if "last completed transaction" in line][-1:])
    if any("recovery ended before configured recovery target" in line for line in lines):
        raise Refusal(f"the archived WAL ends before that time: choose an earlier one.{last}")
    errors = [
        line for line in lines if ("FATAL" in line or "ERROR" in line) and "database system is" not in line
    ]
    raise Refusal(f"recovery failed: {last_lines(chr(10).join(errors or lines))}")
