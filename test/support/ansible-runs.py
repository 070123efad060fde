"""Runs ansible-playbook many times: it is loaded once and forked, as loading takes most of its time.

stdin: [{"cwd": folder, "argv": [...]}]; each prints into "stdout", "stderr" and "code" in the folder above its own.
"""
import json
import os
import sys
import tempfile

jobs = json.load(sys.stdin)
at_once = int(sys.argv[1])
os.environ.update(
    ANSIBLE_STDOUT_CALLBACK="json",
    ANSIBLE_RETRY_FILES_ENABLED="0",
    ANSIBLE_DEPRECATION_WARNINGS="0",
    ANSIBLE_PYTHON_INTERPRETER="/usr/bin/python3",
    ANSIBLE_PIPELINING="1",
)

import ansible.constants  # noqa: E402
import ansible.executor.playbook_executor  # noqa: E402, F401
import ansible.plugins.strategy.linear  # noqa: E402, F401
from ansible.cli.playbook import PlaybookCLI  # noqa: E402


def run(job):
    os.chdir(job["cwd"])
    above = os.path.dirname(job["cwd"])
    for number, name in ((0, "/dev/null"), (1, above + "/stdout"), (2, above + "/stderr")):
        flags = os.O_RDONLY if number == 0 else os.O_WRONLY | os.O_CREAT | os.O_TRUNC
        os.dup2(os.open(name, flags, 0o644), number)
    argv = ["ansible-playbook", *job["argv"]]
    if os.path.exists("ansible.cfg"):
        # Settings are read when Ansible is loaded.
        code = os.waitstatus_to_exitcode(os.spawnvp(os.P_WAIT, argv[0], argv) << 8)
    else:
        # Packed modules are kept there by name: a case would get the library/ of another.
        ansible.constants.DEFAULT_LOCAL_TMP = tempfile.mkdtemp(dir=ansible.constants.DEFAULT_LOCAL_TMP)
        try:
            PlaybookCLI.cli_executor(argv)
            code = 0
        except SystemExit as ended:
            code = ended.code or 0
    sys.stdout.flush()
    with open(above + "/code", "w") as file:
        file.write(str(code))


running = 0
for job in jobs:
    if running == at_once:
        os.wait()
        running -= 1
    if os.fork() == 0:
        try:
            run(job)
        finally:
            os._exit(0)
    running += 1
while running:
    os.wait()
    running -= 1
