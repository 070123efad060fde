"""Connections to PostgreSQL, and the state that the hosts share through it."""

import json
import threading
from typing import Any, Optional, Union

import psycopg2
from psycopg2 import extensions, sql

from .host import ADMIN, Json, path, settings

# Every owner is a member. Its comment holds the shared state, which so follows each failover.
OWNERS = "provision_owners"

_state_lock = threading.Lock()


def dsn(database: str = "template1", user: str = ADMIN, **more: object) -> str:
    """Only this service's user can open the socket's directory, so any role logs in without a password."""
    local = {"host": str(path("sockets")), "port": settings()["ports"]["postgres"], "connect_timeout": 5}
    return extensions.make_dsn(**{**local, "dbname": database, "user": user, **more})


class Session:
    def __init__(self, target: Optional[str] = None) -> None:
        self.connection = psycopg2.connect(target or dsn(), application_name="provision-database")
        self.connection.autocommit = True

    def __enter__(self) -> "Session":
        return self

    def __exit__(self, *_: object) -> None:
        self.connection.close()

    def rows(self, query: Union[str, sql.Composable], *values: object) -> list[Any]:
        with self.connection.cursor() as cursor:
            cursor.execute(query, values or None)
            return cursor.fetchall() if cursor.description else []

    def value(self, query: str, *values: object) -> Any:
        found = self.rows(query, *values)
        return found[0][0] if found else None

    def change(self, statement: str, *names: str, text: Optional[str] = None) -> None:
        """Runs a statement whose `{}` are identifiers and whose `{text}` is a string."""
        self.rows(sql.SQL(statement).format(*map(sql.Identifier, names), text=sql.Literal(text)))


def read_state(session: Session) -> Json:
    comment = session.value("SELECT shobj_description(%s::regrole, 'pg_authid')", OWNERS)
    return json.loads(comment or "{}")


def update_state(**changes: object) -> None:
    with _state_lock, Session() as session:
        # In strict mode without a replica, the commit would otherwise wait.
        session.rows("SET synchronous_commit = local")
        state = {**read_state(session), **changes, "format": 1}
        session.change("COMMENT ON ROLE {} IS {text}", OWNERS, text=json.dumps(state))


def initialize() -> None:
    """Runs once, after initdb. The name "postgres" is left free for a project."""
    with Session() as session:
        session.change("CREATE ROLE {}", OWNERS)
        session.rows("DROP DATABASE postgres")
        session.rows("REVOKE ALL ON DATABASE template1 FROM PUBLIC")
