noinst_LTLIBRARIES += libs/base/libbase.la
libs_base_libbase_la_SOURCES = libs/base/crc32c.cpp libs/base/sha256.cpp libs/base/sha256.h libs/base/log.cpp libs/base/log.h libs/base/assert.h libs/base/bounded_vector.h \
	libs/base/bytes.h libs/base/crash_point.h libs/base/crc32c.h libs/base/budget.h libs/base/event_fields.h libs/base/event_files.h libs/base/ids.h libs/base/json.cpp libs/base/json.h libs/base/links.h \
	libs/base/text.cpp libs/base/text.h libs/base/files.h libs/base/unique_fd.h libs/base/result.h libs/base/time.h libs/base/trouble.h libs/base/unused_key.h libs/base/verdict.h libs/base/status_words.h libs/base/pools.h \
	libs/base/alike_events.h libs/base/archive.h libs/base/enum_names.h libs/base/fields.h libs/base/plausible_time.h libs/base/shape.h

# Apart from the rest, because the formatter is larger than a whole client library, and must not get into one.
noinst_LTLIBRARIES += libs/base/libformat.la
libs_base_libformat_la_SOURCES = libs/base/format.cpp libs/base/format.h

# For every shared library through which an exception can pass.
noinst_LTLIBRARIES += libs/base/libunwinder.la
libs_base_libunwinder_la_SOURCES = libs/base/unwinder.cpp
