# The messages of an import, and the counting of their answers. oneidctl and the gateway drive it.
oneid_layer(importer
    HEADERS include/importer/feeder.h include/importer/preview.h include/importer/sequel.h include/importer/table.h
            include/importer/scratch.h include/importer/tally.h include/importer/expected.h
            include/importer/balances.h include/importer/effects.h include/importer/messages.h
            include/importer/groups.h include/importer/lanes.h include/importer/parcel.h include/importer/sorter.h
            include/importer/reconcile.h include/importer/reconciliation.h include/importer/spellings.h
            include/importer/window.h include/importer/lookup_batch.h include/importer/lookup_load.h
            include/importer/lookup_queue.h include/importer/lookup_readers.h include/importer/past.h
            include/importer/key_notes.h include/importer/stock_load.h
            include/importer/stock_search.h include/importer/twins.h include/importer/waves.h
            include/importer/whole.h include/importer/letter_case.h
    PARTS reconcile
    SOURCES effects.c feeder.c groups.c export_holds.c joiner.c lanes.c parcel.c pause.c preview.c scratch.c
            sequel.c sorter.c table.c tally.c twins.c waves.c window.c
            lookup_batch.c lookup_load.c lookup_queue.c lookup_readers.c past.c stock_load.c stock_search.c
            balances.c opt_out.c owner.c preview_points.c change.c key_notes.c messages.c spellings.c whole.c
            letter_case.c reuse.c
            reconcile/cells.c reconcile/lists_judge.c
            reconcile/meanings.c reconcile/orders.c reconcile/orders_judge.c reconcile/pass.c
            reconcile/expected.c reconcile/items.c reconcile/names.c
            reconcile/people.c reconcile/reconcile.c reconcile/reconciliation.c reconcile/refusals.c
            reconcile/answers.c reconcile/formatted.c reconcile/seen.c reconcile/stop.c
            reconcile/former_key.c reconcile/spends.c reconcile/structure.c reconcile/zeros.c reconcile/zones.c
            reconcile/receipts.c
    USES oneid_client oneid_formats oneid_unpack
    OWNS oneid_automation oneid_entries)
