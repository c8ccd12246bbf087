"""Runs clickhouse-local from the library beside this file, with the arguments of this script."""

import ctypes
import pathlib
import sys

library = ctypes.CDLL(str(pathlib.Path(__file__).with_name("libchdb.so")))
arguments = [argument.encode() for argument in ["clickhouse", *sys.argv[1:]]]
library.chdb_query_cmdline(len(arguments), (ctypes.c_char_p * len(arguments))(*arguments))
