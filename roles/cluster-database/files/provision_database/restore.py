"""Restores single databases from the cluster's backups, and verifies those backups."""

import subprocess
import tempfile
import time
from typing import Optional

from . import backups, catalog
from .archive import own_stanza
from .catalog import Service
from .host import Json, Refusal, format_time, last_lines, now, program, run, settings
from .recovered_server import Report, recovered_dsn, recovered_server, require_space
from .session import Session, dsn, update_state

# An owner's settings for the database must not break or cut short a dump.
_PLAIN_SESSION = "-c default_transaction_read_only=off -c role=none -c idle_session_timeout=0"


def restore(ids: list[str], target: Optional[int], report: Report) -> str:
    if target is not None and target > now():
        raise Refusal(f"{format_time(target)} is in the future: check the time zone")
    with Session() as session:
        present = [one for one in ids if one in catalog.existing(session)]
    if target is None and present:
        raise Refusal(f"{present[0]} has a database on this cluster: to replace it, give a time with --time")
    results: list[str] = []
    missing = list(ids)
    for stanza in _candidates(target):
        if stanza["name"] == own_stanza():
            report("Archiving the newest WAL")
            _try_flush()
        with recovered_server(stanza, target, report) as recovered:
            last = recovered.value("SELECT extract(epoch FROM pg_last_xact_replay_timestamp()) * 1000")
            state_at = target or float(last or backups.end_of(stanza["backup"][-1]))
            for service in catalog.existing(recovered).values():
                if service.id in missing:
                    report(f"Copying {service.id}")
                    replaced = _copy(recovered, service)
                    kept = f' The replaced database is kept as "{replaced}".' if replaced else ""
                    results.append(f"Restored {service.id} to {format_time(state_at)}.{kept}")
                    missing.remove(service.id)
        if not missing:
            return "\n".join(results)
    when = "in an earlier cluster's backups" if target is None else f"at {format_time(target)}"
    raise Refusal(
        "\n".join([*results, f"{', '.join(missing)} did not exist {when}: check the ID and the time"])
    )


def _try_flush() -> None:
    """While archiving fails, what the repository already has can still be restored."""
    try:
        backups.flush()
    except Refusal as refusal:
        print(refusal)


def _candidates(target: Optional[int]) -> list[Json]:
    """Returns the stanzas that may hold the data, the most recent first."""
    own = own_stanza()
    usable = [
        stanza
        for stanza in backups.stanzas()
        if stanza["backup"] and stanza["db"][-1]["version"] == str(settings()["majorVersion"])
    ]
    if target is None:
        found = [stanza for stanza in usable if stanza["name"] != own]
        if not found:
            raise Refusal(
                f"the repository has no backup of an earlier cluster with PostgreSQL {settings()['majorVersion']}: check backup_repository and backup_password, or give a time with --time"
            )
        return sorted(found, key=lambda stanza: -backups.end_of(stanza["backup"][-1]))
    starts = {stanza["name"]: backups.end_of(stanza["backup"][0]) for stanza in usable}
    found = [stanza for stanza in usable if starts[stanza["name"]] <= target]
    if not found:
        first = f"the earliest time is {format_time(min(starts.values()))}" if starts else "there is none yet"
        raise Refusal(f"no backup is older than {format_time(target)}: {first}")
    return sorted(found, key=lambda stanza: (stanza["name"] != own, -starts[stanza["name"]]))


def _copy(recovered: Session, source: Service) -> Optional[str]:
    """Loads as the owner, because a superuser would run the owner's functions with its own rights."""
    require_space(catalog.size_of(recovered, source.name), f"the restored {source.id}")
    with Session() as session:
        service = catalog.services(session).get(source.id, source)
        staged = catalog.stage(service)
        try:
            _pipe(_dump_command(source), dsn(staged, service.owner, options=_PLAIN_SESSION))
            with Session(dsn(staged, service.owner, options=_PLAIN_SESSION)) as owner:
                owner.rows("SET client_min_messages = error; SET statement_timeout = 0")
                owner.rows("ANALYZE")
                _copy_properties(recovered, source, owner, staged)
        except Exception:
            session.change("DROP DATABASE IF EXISTS {} WITH (FORCE)", staged)
            raise
        if not session.value("SELECT rolpassword FROM pg_authid WHERE rolname = %s", service.owner):
            verifier = recovered.value("SELECT rolpassword FROM pg_authid WHERE rolname = %s", source.owner)
            session.change("ALTER ROLE {} PASSWORD {text}", service.owner, text=verifier)
    return catalog.activate(service.id, staged)


def _dump_command(service: Service) -> list[str]:
    source = f"{recovered_dsn(service.name)} options='{_PLAIN_SESSION}'"
    return [program("pg_dump"), "--format=custom", "--compress=0", f"--dbname={source}"]


def _pipe(dump: list[str], target: str) -> None:
    load = [program("pg_restore"), "--no-owner", "--no-acl", "--exit-on-error", f"--dbname={target}"]
    with tempfile.TemporaryFile() as errors:
        with subprocess.Popen(dump, stdout=subprocess.PIPE, stderr=errors) as dumping:
            loading = subprocess.run(load, stdin=dumping.stdout, stdout=errors, stderr=errors)
        if dumping.returncode != 0 or loading.returncode != 0:
            errors.seek(0)
            text = errors.read().decode(errors="replace").splitlines()
            reason = last_lines("\n".join([line for line in text if "error" in line] or text))
            raise Refusal(f"the copy failed, so the database is unchanged: {reason}")


def _copy_properties(recovered: Session, source: Service, owner: Session, staged: str) -> None:
    """A dump lacks the database's comment and settings."""
    comment = "SELECT shobj_description(oid, 'pg_database') FROM pg_database WHERE datname = %s"
    owner.change("COMMENT ON DATABASE {} IS {text}", staged, text=recovered.value(comment, source.name))
    query = """SELECT setrole <> 0, unnest(setconfig) FROM pg_db_role_setting
        JOIN pg_database ON oid = setdatabase WHERE datname = %s"""
    for is_of_role, setting in recovered.rows(query, source.name):
        name, _, value = setting.partition("=")
        scope = "ROLE CURRENT_USER IN DATABASE" if is_of_role else "DATABASE"
        owner.rows("BEGIN")
        owner.rows("SELECT pg_catalog.set_config(%s, %s, true)", name, value)
        owner.change(f"ALTER {scope} {{}} SET {{}} FROM CURRENT; COMMIT", staged, name)


def verify(report: Report) -> str:
    """Recovers to the present and reads every table. Data checksums make that fail for a damaged page."""
    try:
        stanza = next(
            (one for one in backups.stanzas() if one["name"] == own_stanza() and one["backup"]), None
        )
        if stanza is None:
            raise Refusal("there is no backup yet: take one with provision db backup")
        time.sleep(max(0, backups.end_of(stanza["backup"][-1]) - now()) / 1000)
        target = now()
        backups.flush()
        with recovered_server(stanza, target, report) as recovered:
            services = catalog.existing(recovered).values()
            for service in services:
                report("Reading the databases")
                run([*_dump_command(service), "--no-sync", "--file=/dev/null"])
    except Refusal as refusal:
        update_state(verification={"at": now(), "failure": str(refusal)})
        raise
    update_state(verification={"at": now()})
    return f"Restored and read every database as of {format_time(target)}"
