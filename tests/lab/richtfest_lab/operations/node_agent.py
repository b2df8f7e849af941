# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs on a node: serves the calls of remote_node.py on one connection, a line of JSON each."""

import json
import pathlib
import socket
import subprocess
import sys
import tempfile

processes = {}


def spawn(words, variables):
    output = tempfile.TemporaryFile("w+", errors="replace")
    process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=variables)
    processes[process.pid] = process, output
    return process.pid


def poll(pid):
    return processes[pid][0].poll()


def finish(pid, seconds):
    process, output = processes.pop(pid)
    with output:
        process.wait(seconds)
        output.seek(0)
        return process.returncode, output.read()


def path(name, method, arguments, options):
    result = getattr(pathlib.Path(name), method)(*arguments, **options)
    return list(map(str, result)) if method == "glob" else result


def main():
    calls = {function.__name__: function for function in (spawn, poll, finish, path)}
    with socket.create_connection((sys.argv[1], int(sys.argv[2]))) as connection:
        for name, *arguments in map(json.loads, connection.makefile()):
            try:
                reply = {"result": calls[name](*arguments)}
            except (OSError, subprocess.TimeoutExpired) as error:
                reply = {"error": str(error), "errno": getattr(error, "errno", None)}
            connection.sendall(json.dumps(reply).encode() + b"\n")


if __name__ == "__main__":
    main()
