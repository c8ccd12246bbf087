"""Runs clickhouse-local from the library beside this file, with the arguments of this script.

This build sometimes aborts by itself, so it runs in a child process, which is then started again. The child ends with this process.
"""

import ctypes
import os
import pathlib
import signal
import sys

PR_SET_PDEATHSIG = 1

parent = os.getpid()
while os.fork():
    _, status = os.wait()
    if not os.WIFSIGNALED(status):
        sys.exit(os.WEXITSTATUS(status))
    print(f"ended by signal {os.WTERMSIG(status)}; starting again", flush=True)
ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
if os.getppid() == parent:
    library = ctypes.CDLL(str(pathlib.Path(__file__).with_name("libchdb.so")))
    arguments = [argument.encode() for argument in ["clickhouse", *sys.argv[1:]]]
    library.chdb_query_cmdline(len(arguments), (ctypes.c_char_p * len(arguments))(*arguments))
