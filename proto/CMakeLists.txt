# The messages and their codecs. No sockets: those are in proto/net/.
set(contract oneid/v1/envelope.proto oneid/v1/client.proto oneid/v1/status.proto oneid/v1/cluster.proto
    oneid/v1/cross.proto oneid/v1/report.proto oneid/v1/sidebar.proto oneid/v1/sizes.proto
    oneid/v1/activity.proto oneid/v1/schema.proto oneid/v1/imports.proto oneid/v1/automations.proto
    oneid/v1/allowances.proto oneid/v1/feeds.proto oneid/v1/search.proto oneid/v1/directory.proto
    oneid/v1/coupon_kinds.proto oneid/v1/tables.proto oneid/v1/campaigns.proto oneid/v1/sql_rows.proto
    oneid/v1/sent_rows.proto oneid/v1/models.proto
    oneid/v1/audit.proto oneid/v1/holds.proto oneid/v1/statement.proto)
install(FILES ${contract} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/oneid/v1 COMPONENT headers)

# protobuf-c's code for the contract. It compiles without our warnings.
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated})
list(TRANSFORM contract REPLACE "(.+)\\.proto" ${generated}/\\1.pb-c.c OUTPUT_VARIABLE generated_sources)
list(TRANSFORM contract REPLACE "(.+)\\.proto" ${generated}/\\1.pb-c.h OUTPUT_VARIABLE generated_headers)
add_custom_command(
    OUTPUT ${generated_sources} ${generated_headers}
    COMMAND ${PROTOC_C} --proto_path=. --c_out=${generated} ${contract}
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
    DEPENDS ${contract}
    VERBATIM)
add_library(oneid_proto_generated STATIC ${generated_sources} ${generated_headers})
target_include_directories(oneid_proto_generated SYSTEM PUBLIC ${generated})
target_link_libraries(oneid_proto_generated PRIVATE oneid_flags PUBLIC PkgConfig::PROTOBUF_C)

oneid_layer(proto
    HEADERS include/proto/activity.h include/proto/batch_clock.h include/proto/bookmark.h include/proto/budget.h
            include/proto/command.h include/proto/command_list.h include/proto/consent.h include/proto/said.h include/proto/earn_rules.h
            include/proto/earning.h include/proto/convoy.h include/proto/envelope.h include/proto/facts.h include/proto/facts_sums.h include/proto/frame.h
            include/proto/feed_warning.h include/proto/lost_copy.h include/proto/patience.h
            include/proto/generated.h include/proto/grant.h include/proto/graph.h include/proto/history.h
            include/proto/ignored.h include/proto/imports.h include/proto/link_sums.h include/proto/nearest.h
            include/proto/points.h include/proto/reason.h include/proto/records.h include/proto/request.h
            include/proto/request_list.h include/proto/role.h include/proto/rows.h include/proto/sidebar.h
            include/proto/source_check.h include/proto/status.h include/proto/versions.h include/proto/watch.h include/proto/directory.h
            include/proto/coupon_kind.h include/proto/coupon_kinds.h include/proto/campaign.h include/proto/model.h
            include/proto/search.h include/proto/audit_job.h include/proto/doubt.h include/proto/row_hold.h
            include/proto/issued.h include/proto/judged_rows.h include/proto/rejudging.h include/proto/moves.h include/proto/table_rows.h include/proto/sent_row.h
    SOURCES coupon_kind.c coupon_kind_json.c coupon_kind_parse.c coupon_kinds.c campaign.c model_check.c model_parse.c
            activity.c batch_clock.c bookmark.c budget.c codec.c command.c consent.c said.c earn_rules.c earning.c convoy.c envelope.c
            facts.c facts_join.c facts_set.c facts_sums.c facts_tags.c frame.c generated.c grant.c graph.c history.c ignored.c
            issued.c judged_rows.c rejudging.c moves.c link_sums.c nearest.c pb.c points.c reason.c records.c request.c request_check.c role.c rows.c sidebar.c
            search.c shares.c source_check.c status.c watch.c directory.c doubt.c row_hold.c table_rows.c sent_row.c
    USES oneid_base oneid_cluster oneid_lookup oneid_segment oneid_proto_generated)
target_include_directories(oneid_proto PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
