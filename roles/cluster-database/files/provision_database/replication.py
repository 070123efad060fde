"""Switches the primary, and brings back a replica that has fallen behind the kept WAL."""

import time
from typing import Optional

from . import patroni
from .host import CA, CERTIFICATE, Json, Refusal, control_value, now, settings
from .session import Session, dsn, read_state, update_state

_SWITCHOVER_MS = 120_000


def session_on(host: str) -> Session:
    tls = {"sslmode": "verify-full", "sslrootcert": CA, "sslcert": CERTIFICATE, "sslkey": CERTIFICATE}
    return Session(dsn(host=settings()["hosts"][host], **tls))


def _may_take_over(host: str) -> bool:
    """Patroni records a synchronous replica in etcd a few seconds after commits start to wait for it."""
    member = patroni.member(host, timeout=0.5)
    # A slow response proves nothing.
    return member["state"] != "running" or member.get("sync_standby", False)


def replicas(primary: Session) -> list[Json]:
    query = """SELECT application_name, sync_state = 'sync', pg_current_wal_flush_lsn() - replay_lsn,
        extract(epoch FROM replay_lag) FROM pg_stat_replication WHERE state IN ('streaming', 'catchup') ORDER BY 1"""
    return [
        {
            "host": host,
            "isSynchronous": is_sync and _may_take_over(host),
            "lagBytes": max(0, int(size or 0)),
            "lagSeconds": float(delay or 0),
        }
        for host, is_sync, size, delay in primary.rows(query)
        if host in settings()["hosts"]
    ]


def successors(primary: Session) -> list[str]:
    """The replicas that Patroni would promote."""
    is_asynchronous = settings()["replication"] == "asynchronous"
    return [one["host"] for one in replicas(primary) if is_asynchronous or one["isSynchronous"]]


def switchover(source: Optional[str], target: Optional[str]) -> str:
    """Runs on the primary."""
    own = settings()["name"]
    for host in filter(None, [source, target]):
        if host not in settings()["hosts"]:
            raise Refusal(f"{host} is not a database host: use one of {', '.join(settings()['hosts'])}")
    if source not in [None, own] or target == own:
        return own
    with Session() as session:
        ready = successors(session)
        if not ready:
            raise Refusal(f"no replica is ready to replace {own}: see provision doctor")
        if target is not None and target not in ready:
            raise Refusal(f"only a synchronous replica can take over: use --to {ready[0]}")
        # Shortens the checkpoint at shutdown, during which nothing is written.
        session.rows("CHECKPOINT")
    successor = target or ready[0]
    update_state(switchingAt=now())
    try:
        patroni.call(own, "POST /switchover", {"leader": own, "candidate": successor}, timeout=60)
    except Refusal:
        if patroni.find_primary() == own:
            update_state(switchingAt=0)
            raise
    patroni.wait_until(lambda: patroni.find_primary() == successor, 60, f"{successor} is not the primary")
    return successor


def record_primary() -> Json:
    """Notes that this host has taken over, if it has. Returns the shared state."""
    with Session() as session:
        state, own = read_state(session), settings()["name"]
        if state.get("primary") == own:
            return state
        is_planned = now() - state.get("switchingAt", 0) < _SWITCHOVER_MS
        change = {"from": state.get("primary"), "at": now(), "isPlanned": is_planned}
        update_state(primary=own, switchingAt=0, **({"change": change} if change["from"] else {}))
        return read_state(session)


def is_beyond_kept_wal() -> bool:
    """Whether this replica is disconnected, and the primary no longer has the WAL that it needs."""
    own, primary = settings()["name"], patroni.find_primary()
    if primary is None or primary == own or patroni.member(own)["state"] not in ["running", "starting"]:
        return False
    with session_on(primary) as session:
        if any(one["host"] == own for one in replicas(session)):
            return False
        query = "SELECT pg_current_wal_lsn() - %s::pg_lsn, system_identifier::text FROM pg_control_system()"
        [(behind, system)] = session.rows(query, control_value("Latest checkpoint's REDO location"))
    return system == control_value("Database system identifier") and behind > settings()["maxWalMb"] * 2**20


def copy_again_if_stranded() -> None:
    """Patroni retries a missing WAL file forever. Checks twice, because a replica may be about to connect."""
    if not is_beyond_kept_wal():
        return
    time.sleep(30)
    if is_beyond_kept_wal():
        print("This replica is behind the WAL that the primary keeps. Copying the data again.")
        patroni.call(settings()["name"], "POST /reinitialize", {"force": True})
