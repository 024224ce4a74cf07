oneid_layer(profiles
    HEADERS include/profiles/machine.h include/profiles/lineage.h include/profiles/split.h include/profiles/reshard.h
    SOURCES ahead.c apply.c behaviour.c bounds.c check.c content.c emit.c emit_rows.c flight.c limits.c machine.c map.c
            memory.c merge.c overflow.c profile.c read.c record.c rows.c rules.c schema.c segments.c table.c view.c walk.c
            barrier.c bookmarks.c erase.c ignored.c newest.c number_set.c part.c preview.c refused.c watches.c causes.c
            ledger.c lots.c spend.c statement.c forgetting.c tombstones.c
            book.c filing.c records_apply.c records_move.c records_statement.c records_upkeep.c refunds.c sheet.c
            standing.c history.c history_item.c aliases.c lineage.c reerase.c archives.c inspect.c mend.c
            person.c person_data.c person_events.c sidebar.c sizes.c update.c activity.c split.c prune.c reshard.c
    USES oneid_base oneid_cluster oneid_proto oneid_store oneid_segment_index oneid_segment)
target_include_directories(oneid_profiles PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
