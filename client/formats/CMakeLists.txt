# Formats that the tools and the gateway read and write. The gateway sees jansson and zlib only through it.
oneid_layer(formats
    HEADERS include/formats/csv.h include/formats/csv_event.h include/formats/event_line.h
            include/formats/export.h include/formats/gzip.h include/formats/names.h include/formats/profile.h
            include/formats/profile_api.h include/formats/query.h include/formats/sdk.h include/formats/segments.h
            include/formats/job.h include/formats/overlap.h include/formats/sign_in.h
            include/formats/history.h include/formats/table.h include/formats/token.h include/formats/value.h
            include/formats/sidebar.h include/formats/statement.h include/formats/people.h
            include/formats/multipart.h include/formats/refused.h include/formats/shared_keys.h
    SOURCES charset.c csv.c csv_cell.c csv_event.c csv_guess.c csv_guess_order.c csv_names.c csv_order.c csv_time.c
            document.c event_line.c export.c gzip.c history.c names.c order_line.c profile.c profile_api.c query.c
            sdk_batch.c sdk_details.c sdk_event.c sdk_identities.c sdk_names.c sdk_order.c sdk_places.c sdk_segment.c
            sdk_sensors.c sdk_slim.c sdk_time.c sdk_values.c
            job.c overlap.c sign_in.c multipart.c refused.c shared_keys.c
            json_table.c segments.c table.c token.c value.c
            csv_guess_person.c csv_guess_text.c csv_list.c csv_status.c sidebar.c statement.c people.c
    USES oneid_client oneid_cluster oneid_segment
    OWNS PkgConfig::JANSSON PkgConfig::SODIUM PkgConfig::ZLIB)

# The containers of files to import. Only oneidctl and the gateway link it, so that no node or router
# loads libzip and expat.
oneid_layer(unpack
    HEADERS include/formats/unpack.h
    SOURCES json_split.c unpack.c workbook.c workbook_number.c workbook_part.c workbook_sheet.c
    USES oneid_formats
    OWNS PkgConfig::ZIP PkgConfig::EXPAT)
set_source_files_properties(multipart.c PROPERTIES COMPILE_DEFINITIONS _GNU_SOURCE) # memmem
