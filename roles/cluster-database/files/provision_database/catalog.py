"""
The projects' databases. Each service has one role, whose comment records the service's ID and its database's name. An
owner cannot change that comment. The role's other databases are staged or replaced ones.
"""

import json
import secrets
import threading
import time
from concurrent.futures import ThreadPoolExecutor, wait
from typing import NamedTuple, Optional

from psycopg2 import extensions

from .host import Json, Refusal
from .session import OWNERS, Session

INIT_PENDING = "provision: init scripts pending"
STAGED = "provision_staged_"

_lock = threading.RLock()


class Service(NamedTuple):
    id: str
    name: str
    owner: str


def services(session: Session) -> dict[str, Service]:
    query = """SELECT rolname, shobj_description(pg_roles.oid, 'pg_authid') FROM pg_roles
        JOIN pg_auth_members ON member = pg_roles.oid WHERE roleid = %s::regrole ORDER BY 1"""
    records = [
        (owner, json.loads(comment))
        for owner, comment in session.rows(query, OWNERS)
        if (comment or "").startswith('{"format": 1,')
    ]
    return {record["id"]: Service(record["id"], record["name"], owner) for owner, record in records}


def databases_of(session: Session, service: Service) -> list[str]:
    query = "SELECT datname FROM pg_database WHERE pg_get_userbyid(datdba) = %s ORDER BY oid"
    return [name for (name,) in session.rows(query, service.owner)]


def existing(session: Session) -> dict[str, Service]:
    """Leaves out the services whose first import or restore has not finished."""
    return {key: one for key, one in services(session).items() if one.name in databases_of(session, one)}


def replaced_of(session: Session, service: Service) -> list[str]:
    others = [name for name in databases_of(session, service) if name != service.name]
    return [name for name in others if not name.startswith(STAGED)]


def size_of(session: Session, name: str) -> int:
    return session.value("SELECT pg_database_size(oid) FROM pg_database WHERE datname = %s", name) or 0


def describe(session: Session) -> list[Json]:
    return [
        {
            **service._asdict(),
            "bytes": size_of(session, service.name),
            "replaced": [
                {"name": one, "bytes": size_of(session, one)} for one in replaced_of(session, service)
            ],
        }
        for _, service in sorted(existing(session).items())
    ]


def check_names(session: Session, wanted: Service) -> None:
    known = services(session)
    own = known.get(wanted.id)
    for variable, field, taken in [
        ("POSTGRES_USER", "owner", "SELECT 1 FROM pg_roles WHERE rolname = %s"),
        ("POSTGRES_DB", "name", "SELECT 1 FROM pg_database WHERE datname = %s"),
    ]:
        name = getattr(wanted, field)
        if own is not None:
            if getattr(own, field) != name:
                raise Refusal(
                    f'{variable} of {wanted.id} cannot change to "{name}": set it to "{getattr(own, field)}" again, or rename the service for a new database'
                )
        elif not name.isprintable() or not 0 < len(name.encode()) < 64:
            raise Refusal(f"{variable} must be 1 to 63 bytes of printable characters")
        elif name.startswith(("pg_", "provision_")) or name in ["public", "none", "template0", "template1"]:
            raise Refusal(f'the name "{name}" is reserved: change {variable}')
        elif session.value(taken, name) or any(getattr(one, field) == name for one in known.values()):
            raise Refusal(
                f'another service has the name "{name}", and all databases share one server: change {variable}'
            )


def _set_password(session: Session, owner: str, password: str) -> None:
    """Hashed here, so that no statement log shows the password."""
    verifier = extensions.encrypt_password(password, owner, session.connection, "scram-sha-256")
    session.change("ALTER ROLE {} PASSWORD {text}", owner, text=verifier)


def set_password(service_id: str, password: str) -> None:
    with _lock, Session() as session:
        service = services(session).get(service_id)
        if service is not None:
            _set_password(session, service.owner, password)


def stage(service: Service, password: Optional[str] = None) -> str:
    """Creates an empty database for `activate`. The password applies only while the service has no database."""
    with _lock, Session() as session:
        check_names(session, service)
        if service.id not in services(session):
            record = json.dumps({"format": 1, "id": service.id, "name": service.name})
            create = "CREATE ROLE {0} LOGIN IN ROLE {1}; COMMENT ON ROLE {0} IS {text}"
            session.change(create, service.owner, OWNERS, text=record)
        if password is not None and service.id not in existing(session):
            _set_password(session, service.owner, password)
        for name in databases_of(session, service):
            if name.startswith(STAGED):
                session.change("DROP DATABASE {} WITH (FORCE)", name)
        staged = STAGED + secrets.token_hex(6)
        # Every role may connect to a new database, until the grant is revoked.
        create = "CREATE DATABASE {} OWNER {} TEMPLATE template0 ALLOW_CONNECTIONS false"
        session.change(create, staged, service.owner)
        session.change(
            "REVOKE ALL ON DATABASE {0} FROM PUBLIC; ALTER DATABASE {0} ALLOW_CONNECTIONS true", staged
        )
        return staged


def activate(service_id: str, staged: str) -> Optional[str]:
    """Renames both databases in one transaction. Returns the new name of the replaced one."""
    with _lock, Session() as session, Session() as renaming, ThreadPoolExecutor(1) as pool:
        service = services(session).get(service_id)
        if service is None or not staged.startswith(STAGED) or staged not in databases_of(session, service):
            raise Refusal(
                f"a newer import or restore of {service_id} has replaced this one: wait for that one"
            )
        replaced = None
        statement, names = "ALTER DATABASE {0} RENAME TO {1}", [staged, service.name]
        if service_id in existing(session):
            stem = service.name.encode()[:30].decode(errors="ignore")
            replaced = f"{stem}_replaced_{time.strftime('%Y%m%d_%H%M%S', time.gmtime())}"
            statement, names = "ALTER DATABASE {1} RENAME TO {2}; " + statement, [*names, replaced]
        # A rename blocks new sessions, and waits five seconds for the open ones to end.
        done = pool.submit(renaming.change, statement, *names)
        ending = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname IN (%s, %s)"
        while wait([done], 0.1).not_done:
            session.rows(ending, staged, service.name)
        done.result()
        return replaced


def create(service: Service, password: str, is_dry_run: bool) -> bool:
    """Returns whether the database is new."""
    with _lock, Session() as session:
        check_names(session, service)
        is_new = service.id not in existing(session)
        if is_new and not is_dry_run:
            staged = stage(service, password)
            session.change("COMMENT ON DATABASE {} IS {text}", staged, text=INIT_PENDING)
            activate(service.id, staged)
        return is_new


def delete(service_id: str, replaced: Optional[str]) -> None:
    with _lock, Session() as session:
        service = services(session).get(service_id)
        if service is None:
            raise Refusal(f"{service_id} has no database: see provision db list")
        if replaced is not None and replaced not in replaced_of(session, service):
            raise Refusal(f'{service_id} has no replaced database "{replaced}": see provision db list')
        for name in databases_of(session, service) if replaced is None else [replaced]:
            session.change("DROP DATABASE {} WITH (FORCE)", name)
        if replaced is None:
            session.change("DROP ROLE {}", service.owner)
