"""liboneid through cffi. The declarations come from its C headers: `headers` links to them, and a wheel has a copy."""
import pkgutil
import re
import types

import cffi

# Each after its includes.
HEADERS = ("oneid.h", "segments.h", "history.h", "report.h", "sidebar.h", "imports.h", "consent.h", "automations.h",
           "coupon_kinds.h", "people.h", "coupons.h", "tables.h")
# cffi has no preprocessor. It needs neither comments, nor the parts for C++, nor directives, nor our attributes.
NOT_FOR_CFFI = re.compile(r"/\*.*?\*/|^#ifdef __cplusplus.*?^#endif|^#[^\n]*|\bONEID_(?:API|CALL|MUST_USE)\b",
                          re.DOTALL | re.MULTILINE)
DECLARATIONS = "".join(NOT_FOR_CFFI.sub("", pkgutil.get_data(__package__, f"headers/{name}").decode())
                       for name in HEADERS)

ffi = cffi.FFI()
ffi.cdef(DECLARATIONS)
try:
    _library = ffi.dlopen("liboneid.so.0.2")
except OSError as error:
    raise OSError("the Python package oneid needs the C library liboneid.so.0.2, which cannot be loaded. Install the "
                  "package liboneid0.2, or run `cmake --install` and `ldconfig`, or put the library's folder into "
                  "LD_LIBRARY_PATH") from error

_version = ffi.string(_library.oneid_version()).decode()
if [int(n) for n in _version.split(".")[:2]] < [0, 6]:
    raise OSError(f"the Python package oneid needs liboneid 0.6 or later, but has loaded {_version}. Upgrade the package "
                  "liboneid0.2, or put a newer library's folder into LD_LIBRARY_PATH")

# cffi resolves names on first use, under a lock that a forked child could inherit locked. So resolve them all now.
lib = types.SimpleNamespace(**{name: getattr(_library, name) for name in dir(_library)})
ARRAYS = {name: ffi.typeof(f"struct oneid_{name}[]")
          for name in ("str", "identity", "value", "line", "options", "event", "history_query", "watch_options",
                       "report_query", "top_query", "consent", "coupon_change", "table_row", "table_row *", "client *")}
ARRAYS.update({name: ffi.typeof(f"{name}[]") for name in ("char", "char *", "double", "double *")})
CODES = {number: name.removeprefix("ONEID_ERR_") for number, name in ffi.typeof("enum oneid_code").elements.items()}
STATES = {number: name.removeprefix("ONEID_HISTORY_").lower()
          for number, name in ffi.typeof("enum oneid_history_state").elements.items()}
