"""Maps the control service's requests to their work."""

import shutil
from typing import Callable

from . import backups, catalog, operations, patroni, replication, restore, upkeep
from .catalog import Service
from .host import Json, Refusal, path, settings
from .session import Session


def status() -> Json:
    member = patroni.member(settings()["name"], timeout=10)
    disk = shutil.disk_usage(path(""))
    found = {
        "role": patroni.role_of(member),
        "state": member["state"],
        "disk": {"totalBytes": disk.total, "freeBytes": disk.free},
        "unreachableVoters": upkeep.unreachable_voters,
    }
    return {**found, "primary": _primary_status()} if found["role"] == "primary" else found


def _primary_status() -> Json:
    state = replication.record_primary()
    with Session() as session:
        return {
            "majorVersion": settings()["majorVersion"],
            "replication": settings()["replication"],
            "replicas": replication.replicas(session),
            **({"change": state["change"]} if "change" in state else {}),
            "databases": catalog.describe(session),
            "backups": backups.describe(state),
            "operations": operations.latest(),
        }


def _service(body: Json) -> Service:
    return Service(body["id"], body["name"], body["owner"])


def _password(body: Json) -> Json:
    catalog.set_password(body["id"], body["password"])
    return {}


def _activate(body: Json) -> Json:
    replaced = catalog.activate(body["id"], body["staged"])
    return {"replaced": replaced} if replaced else {}


def _delete(body: Json) -> Json:
    catalog.delete(body["id"], body.get("replaced"))
    return {}


_ON_PRIMARY: dict[str, Callable[[Json], Json]] = {
    "create": lambda body: {"isNew": catalog.create(_service(body), body["password"], body["dryRun"])},
    "password": _password,
    "stage": lambda body: {"staged": catalog.stage(_service(body), body["password"])},
    "activate": _activate,
    "restore": lambda body: operations.start(
        "restore", body["ids"], lambda report: restore.restore(body["ids"], body.get("time"), report)
    ),
    "delete": _delete,
    "backup": lambda _: operations.start("backup", [], lambda _: backups.take()),
    "verify": lambda _: operations.start("verify", [], restore.verify),
    "switchover": lambda body: {"primary": replication.switchover(body.get("from"), body.get("to"))},
}


def answer(command: str, body: Json) -> Json:
    if command == "status":
        return status()
    if command not in _ON_PRIMARY:
        raise Refusal(f'{settings()["name"]} does not know the command "{command}": run provision INVENTORY')
    if patroni.role_of(patroni.member(settings()["name"])) != "primary":
        raise Refusal(f"{settings()['name']} is no longer the primary: try again")
    return _ON_PRIMARY[command](body)
