"""Reads LMDB files and packed bases (docs/internals/storage.md), without any code of oneid."""
import ctypes
import io
import os
import struct
import tempfile

MDB_NOSUBDIR, MDB_RDONLY, MDB_NOLOCK, MDB_NEXT, MDB_NOTFOUND = 0x4000, 0x20000, 0x400000, 8, -30798
CHECKSUM_BYTES = 4
PAGE_BYTES_AT, LAST_PAGE_AT = 40, 136  # in a meta page
PACKED_STAMP, ZSTD_MAGIC = b"oneidsto\5\0\0\0", b"\x28\xb5\x2f\xfd"


class Value(ctypes.Structure):
    _fields_ = [("size", ctypes.c_size_t), ("data", ctypes.c_void_p)]

    def __bytes__(self):
        return ctypes.string_at(self.data, self.size)


def database(path, name):
    """{key: value} of one database in an LMDB file. The name None stands for the main one."""
    lmdb, at = ctypes.CDLL("liblmdb.so.0"), ctypes.byref
    env, txn, cursor, handle = ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_uint()
    code = (lmdb.mdb_env_create(at(env)) or lmdb.mdb_env_set_maxdbs(env, 4)
            or lmdb.mdb_env_open(env, bytes(path), MDB_NOSUBDIR | MDB_RDONLY | MDB_NOLOCK, 0o600)
            or lmdb.mdb_txn_begin(env, None, MDB_RDONLY, at(txn)) or lmdb.mdb_dbi_open(txn, name, 0, at(handle))
            or lmdb.mdb_cursor_open(txn, handle, at(cursor)))
    assert code == 0, f"{path}: LMDB error {code}"
    key, value, rows = Value(), Value(), {}
    while (code := lmdb.mdb_cursor_get(cursor, at(key), at(value), MDB_NEXT)) == 0:
        rows[bytes(key)] = bytes(value)
    assert code == MDB_NOTFOUND, f"{path}: LMDB error {code}"
    lmdb.mdb_cursor_close(cursor)
    lmdb.mdb_txn_abort(txn)
    lmdb.mdb_env_close(env)
    return rows


def varint(stream):
    byte, = stream.read(1)
    return byte if byte < 0x80 else byte & 0x7f | varint(stream) << 7


def unpacked(path, rows):
    """{key: row} for the stored values `rows` of the packed base `path`."""
    zstd, size = ctypes.CDLL("libzstd.so.1"), ctypes.c_size_t
    zstd.ZSTD_createDCtx.restype = ctypes.c_void_p
    record = io.BytesIO(database(path, b"packing")[b"dictionary"][CHECKSUM_BYTES:])
    dictionary = record.read(varint(record))
    context = ctypes.c_void_p(zstd.ZSTD_createDCtx())
    zstd.ZSTD_DCtx_loadDictionary(context, dictionary, size(len(dictionary)))

    def expanded(frame):
        row = ctypes.create_string_buffer(zstd.ZSTD_getFrameContentSize(frame, size(len(frame))))
        length = zstd.ZSTD_decompressDCtx(context, row, size(len(row)), frame, size(len(frame)))
        assert length == len(row), f"{path}: a row does not unpack"
        return row.raw

    rows = {key: expanded(ZSTD_MAGIC + value) if value[0] else value[1:] for key, value in rows.items()}
    zstd.ZSTD_freeDCtx(context)
    return rows


def base_rows(path):
    """{key: row} of a base of any format."""
    rows = {key: value[CHECKSUM_BYTES:] for key, value in database(path, b"state").items()}
    return unpacked(path, rows) if database(path, None)[b"oneid"].startswith(PACKED_STAMP) else rows


def searchable(name, data):
    """The bytes of a file, which include a dictionary. For a packed base, its rows follow."""
    if os.path.basename(name) != "data.mdb" or PACKED_STAMP not in data:
        return data
    page_bytes, = struct.unpack_from("<I", data, PAGE_BYTES_AT)
    last_page = max(struct.unpack_from("<Q", data, meta + LAST_PAGE_AT)[0] for meta in (0, page_bytes))
    if len(data) <= last_page * page_bytes:
        raise FileNotFoundError(f"{name} was replaced and freed while it was read")
    with tempfile.NamedTemporaryFile() as copy:
        copy.write(data)
        copy.flush()
        return b"\n".join([data, *base_rows(os.fsencode(copy.name)).values()])
