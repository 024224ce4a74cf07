oneid_layer(profiles
    HEADERS include/profiles/lineage.h include/profiles/machine.h include/profiles/reshard.h include/profiles/split.h
            include/profiles/tables.h include/profiles/withdrawn.h
    PARTS identity records points person catalogue imports upkeep
    SOURCES apply.c apply_adjustment.c apply_enrolment.c apply_links.c apply_past.c apply_refusals.c
            apply_walk_ins.c
            kinds.c machine.c number_set.c rows.c table.c
            catalogue/allowances.c catalogue/stocks.c
            catalogue/activity.c catalogue/archives.c catalogue/bookmarks.c catalogue/directory.c
            catalogue/campaign_rows.c catalogue/campaigns.c
            catalogue/kind_rows.c catalogue/table_pages.c catalogue/table_stages.c
            catalogue/table_store.c catalogue/tables.c
            catalogue/ignored.c catalogue/map.c
            catalogue/rules.c catalogue/schema.c catalogue/schema_history.c catalogue/segments.c catalogue/sizes.c
            catalogue/tables_version.c catalogue/watches.c
            identity/aliases.c identity/barrier.c identity/causes.c identity/erase.c identity/flight.c
            identity/followed.c identity/limits.c identity/lineage.c identity/merge.c identity/newest.c identity/part.c
            identity/peek.c identity/preview.c identity/reerase.c identity/refused.c identity/tombstones.c
            identity/walk_ins.c identity/past.c person/cells.c imports/opt_outs.c upkeep/switch_preview.c
            imports/backfill.c imports/openings.c
            imports/copies.c imports/import_list.c imports/import_queue.c imports/layers.c imports/marks.c
            imports/gifts.c imports/notes.c imports/regroup.c imports/runs.c imports/undo.c imports/undo_orders.c imports/undo_preview.c
            person/doubts.c person/level.c person/grant_facts.c
            person/behaviour.c person/bounds.c person/consents.c person/content.c person/effect.c person/emit.c
            person/emit_rows.c person/fragment.c person/inbox.c person/memory.c person/overflow.c person/person.c
            person/person_data.c person/person_events.c person/profile.c person/read.c person/record.c person/sidebar.c
            person/searched.c person/update.c person/view.c person/within.c
            points/booked.c points/debts.c points/inside.c points/retake.c records/amendments.c
            person/tested.c records/rejudge.c records/removed_rules.c records/holdings.c records/rebook.c
            points/ledger.c points/lots.c points/pending.c points/spend.c points/statement.c
            records/book.c records/filing.c records/history.c records/history_item.c records/records_apply.c
            records/records_move.c records/records_statement.c records/records_upkeep.c records/refunds.c
            records/bonuses.c records/reversals.c records/sheet.c records/stamp.c records/standing.c
            records/shrinking.c records/step_gifts.c records/take_back.c records/taken.c records/tickets.c records/write_offs.c
            records/closing.c records/rivals.c
            records/keeps.c records/assigning.c records/derived.c records/order_entries.c records/row_holds.c records/inherited.c
            person/written.c records/rating.c records/rerating.c records/restamp.c
            records/coupon_rows.c records/coupons.c records/coupons_apply.c records/coupons_preview.c records/coupons_settle.c person/sidebar_coupons.c
            records/grants.c records/grants_apply.c records/sent_rows.c catalogue/sent_queries.c catalogue/models.c
            upkeep/ahead.c upkeep/check.c upkeep/forgetting.c upkeep/inspect.c upkeep/mend.c upkeep/prune.c
            upkeep/reshard.c upkeep/split.c upkeep/walk.c upkeep/withdrawn.c
    USES oneid_automation oneid_base oneid_cluster oneid_lookup oneid_proto oneid_store oneid_segment_index oneid_segment)
