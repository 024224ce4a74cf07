# A library of its own, because CMake checks the headers of a library with a C++ file as C++.
add_library(oneid_quick STATIC json/quick.cpp)
target_link_libraries(oneid_quick PRIVATE oneid_warnings PkgConfig::SIMDJSON)

# Formats that the tools and the gateway read and write. The gateway sees jansson, simdjson and zlib only
# through it.
oneid_layer(formats
    HEADERS include/formats/csv.h include/formats/csv_code.h include/formats/csv_event.h include/formats/csv_level.h
            include/formats/csv_look.h include/formats/csv_lookup.h include/formats/event_line.h
            include/formats/export.h include/formats/gzip.h include/formats/history.h include/formats/imports.h
            include/formats/job.h include/formats/multipart.h include/formats/names.h include/formats/overlap.h
            include/formats/people.h include/formats/profile.h include/formats/profile_api.h include/formats/query.h
            include/formats/refused.h include/formats/schema_history.h include/formats/sdk.h include/formats/segments.h
            include/formats/shared_keys.h include/formats/sidebar.h include/formats/sign_in.h
            include/formats/statement.h include/formats/table.h include/formats/token.h include/formats/value.h
            include/formats/access_form.h include/formats/envelope.h include/formats/design.h include/formats/schema_preview.h
            include/formats/envelope_monitor.h include/formats/labels.h
            include/formats/coupon_report.h include/formats/coupon_scan.h include/formats/table_rows.h
            include/formats/value_names.h include/formats/models.h
            include/formats/audit.h include/formats/csv_join.h include/formats/holding.h include/formats/stock.h
    PARTS json table sdk answer
    SOURCES access_form.c design.c event_line.c gzip.c labels.c multipart.c names.c order_line.c query.c sign_in.c token.c value.c
            answer/consents.c answer/export.c answer/history.c answer/imports.c answer/job.c answer/overlap.c
            answer/people.c answer/profile.c answer/profile_api.c answer/refused.c answer/schema_history.c
            answer/segments.c answer/shared_keys.c answer/sidebar.c answer/statement.c answer/table.c
            answer/coupon_report.c answer/coupon_scan.c answer/table_page.c answer/value_names.c table_rows.c
            answer/schema_preview.c answer/audit.c answer/models.c json/document.c
            sdk/sdk_batch.c sdk/sdk_details.c sdk/sdk_event.c sdk/sdk_identities.c sdk/sdk_money.c sdk/sdk_names.c
            sdk/sdk_order.c sdk/sdk_places.c sdk/sdk_segment.c sdk/sdk_sensors.c sdk/sdk_slim.c sdk/sdk_time.c
            sdk/sdk_values.c
            table/envelope_holds.c table/holding.c table/holding_join.c table/holding_trial.c table/envelope_ddl.c
            table/charset.c table/csv.c table/csv_account.c table/csv_answer.c table/csv_cell.c table/csv_code.c table/csv_consent.c
            table/csv_early.c table/csv_event.c table/csv_guess.c table/csv_guess_consent.c table/csv_guess_ledger.c
            table/csv_guess_paid.c table/csv_moments.c
            table/csv_guess_figures.c table/csv_guess_key.c table/csv_guess_refunded.c table/csv_zone_names.c
            table/csv_guess_level.c table/csv_level.c
            table/csv_guess_order.c table/csv_guess_outlet.c table/csv_guess_person.c table/csv_guess_programme.c
            table/csv_guess_refund.c table/csv_guess_sample.c table/csv_guess_text.c table/csv_list.c table/csv_look.c
            table/csv_join.c table/csv_lookup.c table/csv_guess_lookup.c table/csv_receipt.c
            table/csv_guess_receipt.c table/stock.c
            table/csv_names.c table/csv_nobody.c table/csv_order.c table/csv_place.c table/csv_reading.c table/csv_sheet.c
            table/csv_scale.c table/csv_update.c table/csv_zone.c table/envelope_labels.c
            table/csv_lines.c table/csv_record.c
            table/csv_status.c table/csv_status_words.c table/csv_time.c table/json_table.c
            table/envelope.c table/envelope_cells.c table/envelope_frame.c table/envelope_monitor.c
    USES oneid_client oneid_cluster oneid_segment oneid_codes
    OWNS oneid_quick PkgConfig::JANSSON PkgConfig::SODIUM PkgConfig::ZLIB)

# The containers of files to import. Only oneidctl and the gateway link it, so that no node or router
# loads libzip and expat.
oneid_layer(unpack
    HEADERS include/formats/unpack.h
    PARTS table
    SOURCES table/json_split.c table/unpack.c table/workbook.c table/workbook_format.c table/workbook_number.c
            table/workbook_part.c table/workbook_sheet.c
    USES oneid_formats
    OWNS PkgConfig::ZIP PkgConfig::EXPAT)
set_source_files_properties(multipart.c PROPERTIES COMPILE_DEFINITIONS _GNU_SOURCE) # memmem

# The codes of the servers' sentences, from the marks in all sources (docs/internals/codes.md).
set(top ${PROJECT_SOURCE_DIR})
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(GLOB_RECURSE marked CONFIGURE_DEPENDS
    ${top}/base/*.[ch] ${top}/client/*.[ch] ${top}/node/*.[ch] ${top}/proto/*.[ch] ${top}/router/*.[ch] ${top}/tools/*.[ch])
# This one does not descend into the console's packages.
file(GLOB of_gateway CONFIGURE_DEPENDS ${top}/gateway/*.[ch] ${top}/gateway/*/*.[ch] ${top}/gateway/*/include/*/*.h)
list(APPEND marked ${of_gateway})
list(REMOVE_ITEM marked ${top}/base/include/base/coded.h)
list(JOIN marked "\n" lines)
file(GENERATE OUTPUT ${generated}/marked.txt CONTENT "${lines}\n")
add_custom_command(OUTPUT ${generated}/code_formats.stamp BYPRODUCTS ${generated}/code_formats.inc
    COMMAND ${CMAKE_COMMAND} -DLIST=${generated}/marked.txt -DTABLE=${generated}/code_formats.inc
            -P ${CMAKE_CURRENT_SOURCE_DIR}/codes/collect.cmake
    COMMAND ${CMAKE_COMMAND} -E touch ${generated}/code_formats.stamp
    DEPENDS ${marked} ${generated}/marked.txt codes/collect.cmake COMMENT "Collecting the codes" VERBATIM)
add_custom_target(oneid_codes_generated DEPENDS ${generated}/code_formats.stamp)
oneid_layer(codes
    HEADERS include/formats/clause.h include/formats/codes.h include/formats/harmless.h
    PARTS codes
    SOURCES codes/clause.c codes/codes.c codes/formats.c codes/match.c
    USES oneid_base)
add_dependencies(oneid_codes oneid_codes_generated)
target_include_directories(oneid_codes PRIVATE ${generated})
