#!/usr/bin/env python3
"""counter.cc in Python. It has the same commands and snapshots, so the two can be members of one cluster.

If libquorate_c.so.1 is not in a system directory, set LD_LIBRARY_PATH.
"""

import ctypes
import itertools
import sys
from ctypes import POINTER, byref, c_bool, c_char_p, c_int, c_long, c_size_t, c_uint32, c_uint64, c_void_p


def declare(library, name, result, *arguments):
    function = getattr(library, name)
    function.restype, function.argtypes = result, arguments
    return function


# ---- The part of quorate/c.h that this program uses. A struct with a `size` may leave out its last fields.

Create = ctypes.CFUNCTYPE(c_bool, c_void_p, c_char_p, POINTER(c_void_p), c_void_p)
Destroy = ctypes.CFUNCTYPE(None, c_void_p)
Apply = ctypes.CFUNCTYPE(c_bool, c_void_p, c_void_p, c_void_p, c_size_t, c_void_p)
Query = ctypes.CFUNCTYPE(c_bool, c_void_p, c_void_p, c_size_t, c_void_p)
Stream = ctypes.CFUNCTYPE(c_bool, c_void_p, c_void_p)


class Result(ctypes.Structure):
    _fields_ = [("data", c_void_p), ("size", c_size_t), ("number", c_uint64)]


class Member(ctypes.Structure):
    _fields_ = [("name", c_char_p), ("address", c_char_p)]


class Options(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("name", c_char_p), ("directory", c_char_p), ("members", POINTER(Member)), ("member_count", c_size_t)]


class StateMachine(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("version", c_uint32), ("context", c_void_p), ("create", Create), ("destroy", Destroy),
                ("apply", Apply), ("query", Query), ("check", Query), ("save", Stream), ("load", Stream)]


quorate = ctypes.CDLL("libquorate_c.so.1")  # CDLL releases the interpreter's lock during a call, so callbacks can run
node_open = declare(quorate, "quorate_node_open", c_int, POINTER(Options), POINTER(c_void_p), POINTER(Result))
node_free = declare(quorate, "quorate_node_free", None, c_void_p)
group_open = declare(quorate, "quorate_group_open", c_int, c_void_p, c_uint32, POINTER(StateMachine), POINTER(c_void_p), POINTER(Result))
group_free = declare(quorate, "quorate_group_free", None, c_void_p)
submit = declare(quorate, "quorate_group_submit", c_void_p, c_void_p, c_char_p, c_size_t)
read = declare(quorate, "quorate_group_read", c_void_p, c_void_p, c_char_p, c_size_t)
wait = declare(quorate, "quorate_wait", c_int, c_void_p, POINTER(Result))
result_free = declare(quorate, "quorate_result_free", None, POINTER(Result))
io_write = declare(quorate, "quorate_io_write", c_bool, c_void_p, c_char_p, c_size_t)
io_read = declare(quorate, "quorate_io_read", c_size_t, c_void_p, c_void_p, c_size_t)
io_fail = declare(quorate, "quorate_io_fail", c_bool, c_void_p, c_char_p)


class Error(Exception):
    pass


def call(function, *arguments):
    """Calls a function whose last parameter is a result. Returns its text, or raises it as an Error."""
    result = Result()
    code = function(*arguments, byref(result))
    text = ctypes.string_at(result.data, result.size).decode(errors="replace")
    result_free(byref(result))
    if code != 0:
        raise Error(text)
    return text


def guarded(function):
    """ctypes would ignore an exception, and this member would diverge. So an exception must stop the group."""
    def callback(*arguments):
        try:
            function(*arguments)
            return True
        except BaseException as error:
            return io_fail(arguments[-1], repr(error).encode())
    return callback


# ---- The counter

atol = declare(ctypes.CDLL(None), "atol", c_long, c_char_p)  # all members must parse a malformed command in the same way
values = {}  # by state; a state is only a number here
states = itertools.count(1)


def create(context, directory, state, io):
    state[0] = next(states)
    values[state[0]] = 0


def save(state, io):
    text = b"%d" % values[state]
    io_write(io, text, len(text))


def load(state, io):
    text = ctypes.create_string_buffer(32)
    io_read(io, text, len(text) - 1)
    values[state] = int(text.value)


def apply(state, step, command, size, io):
    values[state] += atol(ctypes.string_at(command, size))
    save(state, io)


def query(state, text, size, io):
    save(state, io)


# The callbacks must outlive the node.
FUNCTIONS = StateMachine(size=ctypes.sizeof(StateMachine), create=Create(guarded(create)), destroy=Destroy(values.pop),
                         apply=Apply(guarded(apply)), query=Query(guarded(query)), save=Stream(guarded(save)), load=Stream(guarded(load)))


def main(name=""):
    members = (Member * 3)((b"a", b"localhost:7001"), (b"b", b"localhost:7002"), (b"c", b"localhost:7003"))
    options = Options(ctypes.sizeof(Options), name.encode(), name.encode(), members, len(members))
    node, counter = c_void_p(), c_void_p()
    try:
        call(node_open, byref(options), byref(node))
        call(group_open, node, 1, byref(FUNCTIONS), byref(counter))
        for line in sys.stdin.buffer:
            command = line.removesuffix(b"\n")
            try:
                print(call(wait, submit(counter, command, len(command)) if command else read(counter, None, 0)), flush=True)
            except Error as error:
                print(error, flush=True)
    finally:
        group_free(counter)
        node_free(node)  # before the interpreter ends, because the node's threads call into it


if __name__ == "__main__":
    main(*sys.argv[1:])
