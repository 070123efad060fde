"""This host's settings, paths and programs."""

import json
import os
import subprocess
import time
from functools import cache
from pathlib import Path
from typing import Any, Optional

Json = dict[str, Any]

ADMIN = "provision_admin"
ETC = Path(os.environ.get("PROVISION_DATABASE_ETC", "/etc/provision/database"))
CERTIFICATE = str(ETC / "tls/host.pem")
CA = str(ETC / "tls/ca.pem")


class Refusal(Exception):
    """An error for the user. Its text includes the fix."""


@cache
def settings() -> Json:
    found: Json = json.loads((ETC / "settings.json").read_text())
    if found["format"] != 1:
        raise Refusal(f"{ETC}/settings.json was written by a newer version: run provision INVENTORY")
    return found


def path(name: str) -> Path:
    return Path(settings()["directory"]) / name


def program(name: str) -> str:
    return f"/usr/lib/postgresql/{settings()['majorVersion']}/bin/{name}"


def now() -> int:
    return int(time.time() * 1000)


def format_time(milliseconds: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(milliseconds / 1000))


def last_lines(text: str) -> str:
    """Leaves out the hints, because pgBackRest's would crowd out its error."""
    lines = [line for line in text.strip().splitlines() if not line.lstrip().startswith("HINT:")]
    return " ".join(" ".join(lines[-4:]).split())[:800]


def run(argv: list[str], env: Optional[dict[str, str]] = None, timeout: Optional[float] = None) -> str:
    """Returns a program's output. Raises Refusal with its last lines if it fails."""
    name = Path(argv[0]).name
    try:
        done = subprocess.run(
            argv,
            env={**os.environ, "LC_ALL": "C", **(env or {})},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            errors="replace",
            timeout=timeout,
        )
    except subprocess.TimeoutExpired:
        raise Refusal(f"{name} did not finish within {timeout} seconds")
    if done.returncode != 0:
        raise Refusal(f"{name} failed: {last_lines(done.stderr or done.stdout)}")
    return done.stdout


def control_value(label: str) -> str:
    """Reads one line of pg_controldata, which works while the server is down."""
    lines = run([program("pg_controldata"), str(path("data"))]).splitlines()
    return next(line.split(":", 1)[1].strip() for line in lines if line.startswith(f"{label}:"))
