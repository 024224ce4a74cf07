# Routes that read: profiles, segments, exports, and the description of all routes.
set(description ${CMAKE_CURRENT_SOURCE_DIR}/../openapi.json)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${description})
file(READ ${description} hex HEX)
string(REGEX REPLACE "(..)" "0x\\1," numbers "${hex}")
file(CONFIGURE OUTPUT generated/openapi.inc CONTENT "${numbers}\n")

oneid_layer(gateway_reads
    HEADERS include/reads/reads.h
    SOURCES ask.c automations.c computed.c export.c imports.c openapi.c profiles.c refused.c reports.c schema.c
            coupon_report.c models.c named.c tables.c uses.c
            budget.c campaigns.c checkout.c coupon_kinds.c coupons.c reviewer.c sales.c tasks.c segments.c
    USES oneid_segment oneid_gateway_begin oneid_gateway_http oneid_gateway_mask oneid_exporter oneid_formats oneid_proto
         oneid_gateway_baseline oneid_gateway_ingest oneid_gateway_lists oneid_gateway_push oneid_gateway_training oneid_review
    OWNS PkgConfig::JANSSON)
target_include_directories(oneid_gateway_reads PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)
