"""odd_names.py HEX: a client that puts those bytes wherever it may choose a name or a value, and stays until its input ends."""

import ctypes as C
import struct
import sys
import time
from typing import Any

OK, TRY_AGAIN, STRING, BINARY, QUIT, SET_NAME = 1, 6, 8, 12, 1, 15
ROOT_OBJECT, NO_CALLBACKS = C.c_uint64(0xFFFFFFFF00000000), (C.c_void_p * 8)()
cpg, cmap, confdb, votequorum, sam = (C.CDLL(f"lib{name}.so") for name in ("cpg", "cmap", "confdb", "votequorum", "sam"))


def must(call: Any, *arguments: object) -> None:
    end = time.monotonic() + 30
    while (code := call(*arguments)) == TRY_AGAIN and time.monotonic() < end:
        time.sleep(0.01)
    assert code == OK, (call.__name__, code)


def opened(call: Any, *arguments: object) -> C.c_uint64:
    handle = C.c_uint64()
    must(call, C.byref(handle), *arguments)
    return handle


text = bytes.fromhex(sys.argv[1])
size = C.c_size_t(len(text))
C.CDLL(None).prctl(SET_NAME, text, 0, 0, 0)
C.c_char_p.in_dll(C.CDLL(None), "program_invocation_short_name").value = text  # libsam names the application by it

must(sam.sam_initialize, 0, QUIT)
must(sam.sam_register, None)
must(sam.sam_data_store, text, size)
must(sam.sam_start)

for group in (text, b"crmd\0"):
    must(cpg.cpg_join, opened(cpg.cpg_initialize, NO_CALLBACKS), struct.pack("I128s", len(group), group))
must(votequorum.votequorum_qdevice_register, opened(votequorum.votequorum_initialize, NO_CALLBACKS), text)

tree, above, made = opened(confdb.confdb_initialize, None), C.c_uint64(), C.c_uint64()
must(confdb.confdb_object_find_start, tree, ROOT_OBJECT)
must(confdb.confdb_object_find, tree, ROOT_OBJECT, b"app", C.c_size_t(3), C.byref(above))
must(confdb.confdb_object_create, tree, above, text, size, C.byref(made))
must(confdb.confdb_key_create_typed, tree, made, text, text, size, STRING)

flat = opened(cmap.cmap_initialize)
assert cmap.cmap_set_string(flat, b"app." + text, b"x") != OK, "corosync-cmapctl relies on plain names of keys"
must(cmap.cmap_set, flat, b"app.bytes", text, size, BINARY)
for key in (b"totem.interface.0.knet_transport", b"app.text"):
    must(cmap.cmap_set_string, flat, key, text)

sys.stdin.read()
must(sam.sam_finalize)
