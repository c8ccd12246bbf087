"""Runs clickhouse-local from the library chDB as a server. Usage: node.py LIBRARY [ARGUMENTS]

After an error in the thread of a connection, a real server closes that connection and carries on. clickhouse-local aborts instead, so a
fault that a test causes in one place would take healthy shards down. No setting changes that, so this script disables the handler that
aborts, in the memory of this process. prepare.sh pins the version of the library, and with another layout the script fails at its start.
"""

import ctypes
import mmap
import os
import struct
import sys

# The name of the handler's class, as the type information of C++ spells it.
HANDLER = b"19KillingErrorHandler\0"
POINTER = struct.Struct("P")
libc = ctypes.CDLL(None)
libc.memmem.restype = ctypes.c_void_p
libc.memmem.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_char_p, ctypes.c_size_t]


def find(path, wanted):
    """The address of these bytes in the constant data of a loaded library."""
    with open("/proc/self/maps") as maps:
        regions = [line.split()[0] for line in maps if line.rstrip().endswith(path) and " r--p " in line]
    # The tables come last, and are far smaller than the texts.
    for region in reversed(regions):
        start, end = (int(address, 16) for address in region.split("-"))
        if address := libc.memmem(start, end - start, wanted, len(wanted)):
            return address
    sys.exit(f"{path} has no {wanted}")


def disable_handler(path):
    """Makes the three overloads of the handler's method `exception` return at once."""
    # By the Itanium ABI, the second word of type information points to the name. A virtual table points to the type information, and
    # then to two destructors and to the methods.
    type_information = find(path, POINTER.pack(find(path, HANDLER))) - POINTER.size
    methods = find(path, POINTER.pack(type_information)) + 3 * POINTER.size
    harmless = POINTER.pack(ctypes.cast(libc.getpid, ctypes.c_void_p).value) * 3
    page = methods - methods % mmap.PAGESIZE
    if libc.mprotect(ctypes.c_void_p(page), ctypes.c_size_t(methods + len(harmless) - page), mmap.PROT_READ | mmap.PROT_WRITE):
        sys.exit(f"cannot change the virtual table in {path}")
    ctypes.memmove(methods, harmless, len(harmless))


path = os.path.realpath(sys.argv[1])
library = ctypes.CDLL(path)
disable_handler(path)
arguments = [argument.encode() for argument in ["clickhouse", *sys.argv[2:]]]
library.chdb_query_cmdline(len(arguments), (ctypes.c_char_p * len(arguments))(*arguments))
