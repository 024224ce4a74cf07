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
target_sources(oneid_formats PRIVATE charset.c csv.c csv_cell.c csv_event.c csv_guess.c csv_names.c csv_time.c
    PUBLIC FILE_SET HEADERS FILES include/formats/csv.h include/formats/csv_event.h)
target_link_libraries(oneid_formats PUBLIC oneid_cluster)
