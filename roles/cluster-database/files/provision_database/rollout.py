"""The steps that the role runs: checks the inventory's server settings, and applies them to the running cluster."""

import json
import re
import tempfile
import time
from contextlib import suppress
from pathlib import Path

import psycopg2

from . import patroni, replication
from .archive import create_stanza, disabled_because
from .host import Json, Refusal, run, settings

_MANAGED = re.compile(
    r"archive_(mode|command|library)|ssl(_(cert|key|ca)_file)?|(hba|ident|config)_file|data_directory|port"
    r"|listen_addresses|unix_socket_.*|synchronous_standby_names|wal_keep_size|wal_log_hints|hot_standby"
    r"|cluster_name|primary_.*|recovery_target.*|restore_command|session_preload_libraries|extwlist\..*"
)


def check_settings(given: Json) -> None:
    """Patroni would skip a bad setting with only a line in its log."""
    home = Path(f"/usr/lib/postgresql/{given['majorVersion']}")
    parameters = given["ownParameters"]
    for name in filter(_MANAGED.fullmatch, map(str.lower, parameters)):
        raise Refusal(f"cluster_database_parameters cannot set {name}, which the role manages: remove it")
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "postgresql.conf").touch()
        options = [f"--{name}={value}" for name, value in parameters.items()]
        try:
            run([str(home / "bin/postgres"), "-C", "port", "-D", directory, *options])
        except Refusal as refusal:
            raise Refusal(f"correct cluster_database_parameters: {refusal}")
    libraries = re.findall(r"[\w.-]+", parameters.get("shared_preload_libraries", ""))
    shared = Path(f"/usr/share/postgresql/{given['majorVersion']}/extension")
    files = [home / f"lib/{one}.so" for one in libraries] + [
        shared / f"{one}.control" for one in given["extensions"]
    ]
    for file in files:
        if not file.exists():
            raise Refusal(f"{file.stem} is not installed: add its package to cluster_database_packages")


def await_primary() -> str:
    return patroni.wait_until(patroni.find_primary, 120, "no database host is the primary")


def _has_joined(host: str) -> bool:
    with suppress(psycopg2.OperationalError), replication.session_on(primary := await_primary()) as session:
        is_streaming = any(one["host"] == host for one in replication.replicas(session))
        return host == primary or (is_streaming and len(replication.successors(session)) > 0)
    return False


def await_joined(host: str) -> None:
    """The first copy of the data may take any time."""
    while patroni.member(host)["state"] == "creating replica":
        time.sleep(1)
    patroni.wait_until(lambda: _has_joined(host), 300, f"{host} is neither the primary nor a replica")


def configure(hosts: list[str]) -> bool:
    """Restarts those of `hosts` that need it, one at a time. Returns whether anything changed."""
    primary = await_primary()
    is_changed = json.loads(patroni.call(primary, "GET /config")) != settings()["patroni"]
    if is_changed:
        patroni.call(primary, "PUT /config", settings()["patroni"])
        # Patroni does not report which configuration a member has, and reads it once per loop.
        time.sleep(3 * settings()["patroni"]["loop_wait"])
    replicas = [host for host in hosts if host != primary]
    # A replica can lower some limits only after the primary has.
    for host in [*replicas, primary, *replicas]:
        if json.loads(patroni.call(host, "GET /patroni")).get("pending_restart"):
            patroni.call(host, "POST /restart", {}, timeout=300)
            await_joined(host)
            is_changed = True
    return is_changed


def check_repository() -> None:
    """Runs on the primary."""
    if not disabled_because():
        create_stanza()
