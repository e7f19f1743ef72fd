"""Changes the record store of a stopped node through RocksDB's C interface, so that all checksums stay valid."""

import ctypes
import ctypes.util
from ctypes import byref, c_size_t, c_void_p


def change_records(data_dir, change):
    """Replaces each value with change(key, value). Returns the number of records that this has changed."""
    library = ctypes.CDLL(ctypes.util.find_library("rocksdb"))
    error = ctypes.c_char_p()

    def call(name, *arguments):
        function = library["rocksdb_" + name]
        function.restype = c_void_p
        result = c_void_p(function(*arguments))
        assert not error.value, error.value
        return result

    def read(name):
        size = c_size_t()
        return ctypes.string_at(call(name, cursor, byref(size)), size.value)

    store = call("open", call("options_create"), bytes(data_dir / "engine"), byref(error))
    cursor = call("create_iterator", store, call("readoptions_create"))
    call("iter_seek_to_first", cursor)
    changed = 0
    while library.rocksdb_iter_valid(cursor) & 0xFF:
        key, old = read("iter_key"), read("iter_value")
        if (new := change(key, old)) != old:
            call("put", store, call("writeoptions_create"), key, c_size_t(len(key)), new, c_size_t(len(new)), byref(error))
            changed += 1
        call("iter_next", cursor)
    call("iter_destroy", cursor)
    call("flush", store, call("flushoptions_create"), byref(error))
    call("close", store)
    return changed
