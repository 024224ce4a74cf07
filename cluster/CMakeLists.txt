oneid_layer(cluster
    HEADERS include/cluster/config.h include/cluster/crossings.h include/cluster/listen.h include/cluster/map.h include/cluster/placement.h
            include/cluster/schema.h include/cluster/schema_change.h include/cluster/schema_version.h
            include/cluster/slot.h include/cluster/webhooks.h
    SOURCES config.c config_cluster.c config_events.c config_identities.c config_names.c
            config_node.c config_text.c config_traits.c expiry.c listen.c map.c nobody.c normalize.c pattern.c phone.c
            phone_plans.c placement.c placement_codec.c placement_moves.c placement_plan.c plain.c schema.c
            schema_change.c schema_version.c slot.c config_webhooks.c webhook_state.c
    USES oneid_base
    OWNS PkgConfig::YAML)
target_sources(oneid_cluster PRIVATE mapping.c PUBLIC FILE_SET HEADERS FILES include/cluster/mapping.h)
target_include_directories(oneid_cluster PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_sources(oneid_cluster PRIVATE config_gateways.c source_key.c PUBLIC FILE_SET HEADERS FILES include/cluster/gateways.h)
target_link_libraries(oneid_cluster PRIVATE PkgConfig::SODIUM) # SHA-256 of source keys
