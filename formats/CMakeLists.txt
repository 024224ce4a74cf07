# Formats that the tools and the gateway read and write. Only this folder sees jansson.
oneid_layer(formats
    HEADERS include/formats/emit.h include/formats/event_line.h
    SOURCES emit.c event_line.c
    USES oneid_client
    OWNS PkgConfig::JANSSON)
target_sources(oneid_formats PRIVATE document.c sdk_batch.c sdk_event.c sdk_segment.c sdk_sensors.c
    PUBLIC FILE_SET HEADERS FILES include/formats/sdk.h)
target_sources(oneid_formats PRIVATE gzip.c PUBLIC FILE_SET HEADERS FILES include/formats/gzip.h)
target_link_libraries(oneid_formats PRIVATE PkgConfig::ZLIB)

# Answers, and the queries that ask for them.
target_sources(oneid_formats PRIVATE export.c names.c profile.c profile_api.c query.c segments.c value.c
    PUBLIC FILE_SET HEADERS FILES include/formats/export.h include/formats/names.h include/formats/profile.h
    include/formats/profile_api.h include/formats/query.h include/formats/segments.h include/formats/value.h)
