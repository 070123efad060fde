"""The `provision-database` command."""

import argparse
import json
import os
import sys
from pathlib import Path

from . import archive, patroni
from .host import Json, Refusal, program, settings


def _ask(host: str, command: str, body: Json) -> None:
    status, text = patroni.request(
        settings()["hosts"][host], "control", f"POST /{command}", body, timeout=180
    )
    if status != 200:
        unreachable = (
            f"the control service on {host} does not respond ({text}): start provision-database there"
        )
        raise Refusal(json.loads(text)["error"] if status == 409 else unreachable)
    print(text)


def _switchover(source: str, target: str) -> None:
    primary = patroni.find_primary()
    if primary is None:
        raise Refusal("no database host is the primary: see provision doctor")
    _ask(primary, "switchover", {"from": source, "to": target})


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser("provision-database")
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("status", help="print this host's state as JSON")
    switchover = commands.add_parser("switchover", help="make a replica the primary")
    switchover.add_argument(
        "--from", dest="source", metavar="HOST", help="do nothing unless HOST is the primary"
    )
    switchover.add_argument("--to", dest="target", metavar="HOST")
    commands.add_parser("psql", help="open a superuser session on this host")
    commands.add_parser("patronictl", help="run patronictl with this cluster's configuration")
    commands.add_parser("pgbackrest", help="run pgbackrest with this cluster's repository")
    for name in ["serve", "pgbackrest-push", "initialize", "check-settings", "await-joined", "configure"]:
        commands.add_parser(name).add_argument("words", nargs="*")
    return parser


def _run_tool(name: str, words: list[str]) -> None:
    if name == "pgbackrest":
        variables = {**archive.environment(archive.own_stanza()), "PGBACKREST_LOG_LEVEL_CONSOLE": "info"}
        os.execvpe(name, [name, *words], {**os.environ, **variables})
    if name == "patronictl":
        os.execvp(name, [name, "-c", "/etc/provision/database/patroni.yml", *words])
    login = {"PGHOST": f"{settings()['directory']}/sockets", "PGPORT": str(settings()["ports"]["postgres"])}
    variables = {**login, "PGUSER": "provision_admin", "PGDATABASE": "template1"}
    os.execve(program(name), [name, *words], {**os.environ, **variables})


def _run_step(command: str, words: list[str]) -> None:
    # Imported late, because PostgreSQL starts this program for every WAL file.
    from . import rollout, server, session

    if command == "serve":
        server.serve()
    elif command == "initialize":
        session.initialize()
    elif command == "check-settings":
        rollout.check_settings(json.loads(sys.stdin.read()))
    elif command == "await-joined":
        rollout.await_joined(settings()["name"])
    elif rollout.await_primary() == settings()["name"]:
        is_changed = rollout.configure(words)
        rollout.check_repository()
        print(json.dumps({"isChanged": is_changed, "backupsDisabledBecause": archive.disabled_because()}))


def main() -> None:
    if sys.argv[1:2] in [["psql"], ["patronictl"], ["pgbackrest"]]:
        return _run_tool(sys.argv[1], sys.argv[2:])
    given = _parser().parse_args()
    if given.command == "pgbackrest-push":
        archive.push(str(Path(given.words[0]).absolute()))
    elif given.command == "status":
        _ask(settings()["name"], "status", {})
    elif given.command == "switchover":
        _switchover(given.source, given.target)
    else:
        _run_step(given.command, given.words)


try:
    main()
except Refusal as refusal:
    sys.exit(str(refusal))
