# libsodium hashes the keys of sources, and the passwords of accounts.
oneid_layer(cluster
    HEADERS include/cluster/accounts.h include/cluster/column_map.h include/cluster/config.h include/cluster/crossings.h
            include/cluster/former_steps.h
            include/cluster/config_node.h include/cluster/inherit.h include/cluster/wecom.h include/cluster/provider.h
            include/cluster/earn_where.h include/cluster/feeds.h include/cluster/gateways.h include/cluster/generation.h
            include/cluster/address.h include/cluster/hashed.h include/cluster/landline.h include/cluster/levels.h include/cluster/listen.h include/cluster/map.h include/cluster/mapping.h
            include/cluster/outline.h include/cluster/password.h include/cluster/placement.h include/cluster/rules.h
            include/cluster/schema.h include/cluster/schema_change.h include/cluster/schema_version.h
            include/cluster/slot.h include/cluster/split.h include/cluster/member.h include/cluster/subnet.h include/cluster/walk_in.h
            include/cluster/terms.h include/cluster/webhook_text.h include/cluster/webhooks.h include/cluster/hold.h
            include/cluster/pull_mark.h include/cluster/old_models.h include/cluster/schema_defaults.h
            include/cluster/schema_addition.h include/cluster/adjustment.h include/cluster/zone.h include/cluster/coupon.h
            include/cluster/gift.h include/cluster/tables.h include/cluster/built_in_tables.h
    SOURCES account_name.c accounts.c column_map.c column_values.c config.c config_cluster.c config_consents.c
            column_lines.c column_query.c column_tables.c config_inherit.c schema_change_inherit.c
            config_database.c config_rated.c former_steps.c schema_change_rated.c
            config_earn.c config_events.c config_feeds.c config_gateways.c config_hash.c config_identities.c config_money.c
            config_levels.c levels.c schema_change_levels.c old_models.c schema_defaults.c
            config_paid.c config_provider.c
            config_names.c config_network.c config_node.c config_repeats.c
            config_suspect.c config_search.c config_built_in.c config_grant.c gift.c config_text.c config_traits.c
            config_webhooks.c earn_where.c expiry.c generation.c hashed.c listen.c map.c map_codec.c mapping.c nobody.c
            normalize.c outline.c password.c pattern.c phone.c phone_plans.c placement.c placement_codec.c
            placement_moves.c placement_plan.c placement_steps.c plain.c rules.c schema.c schema_change.c
            schema_change_earn.c schema_key.c config_wecom.c
            schema_addition.c schema_version.c slot.c source_key.c split.c subnet.c terms.c walk_in.c webhook_state.c
            pull_mark.c
            adjustment.c column_options.c zone.c config_coupons.c schema_change_coupon.c
            config_tables.c schema_change_tables.c tables.c built_in_tables.c
    USES oneid_base
    OWNS PkgConfig::YAML PkgConfig::SODIUM)
target_include_directories(oneid_cluster PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
