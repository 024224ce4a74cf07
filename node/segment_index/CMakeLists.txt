set(index_x86 "")
set(index_arm "")
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|AMD64)$")
    set(index_x86 query/kernels_avx2.c query/kernels_avx512.c
        measure/formula_kernels_avx2.c measure/formula_kernels_avx512.c)
elseif(CMAKE_SYSTEM_PROCESSOR MATCHES "^(aarch64|arm64)$")
    set(index_arm query/kernels_neon.c measure/formula_kernels_neon.c)
endif()
oneid_layer(segment_index HEADERS include/segment_index/index.h include/segment_index/watch.h include/segment_index/quick.h
            include/segment_index/report.h include/segment_index/channels.h include/segment_index/search.h
    PARTS data query measure report watch file
    SOURCES index.c
            data/apply.c data/changes.c data/channels.c data/column.c data/combos.c data/core.c data/dict.c
            data/dict_packed.c
            data/expiry.c data/facets.c data/gate.c data/ids.c data/mem.c data/metric.c
            data/metric_saved.c data/metric_totals.c data/metric_unused.c data/narrow.c data/recency.c data/refill.c
            data/joined.c data/pairs.c data/set.c data/sparse.c
            file/changes_file.c file/checkpoint.c file/draft.c file/fileio.c file/load.c file/recency_file.c
            file/row_files.c file/save.c file/spill.c
            measure/aggregate.c measure/fold.c measure/fold_compile.c measure/fold_keys.c measure/formula.c
            measure/formula_chunk.c measure/formula_compare.c measure/formula_compile.c measure/formula_kernels.c
            measure/formula_lanes.c measure/formula_member.c measure/formula_piece.c measure/formula_scratch.c
            measure/fold_top.c measure/kept.c measure/kept_chunk.c measure/kept_list.c measure/leaders.c measure/scan.c
            query/compile.c query/estimate.c query/eval.c query/explain.c query/field_values.c query/filter.c
            query/hold.c query/kernels.c query/many.c query/match.c query/page.c query/query.c query/reg.c
            query/quick.c query/remembered.c query/rows.c query/search.c query/session.c
            report/grouping.c report/memberships.c report/report.c report/report_columns.c
            report/report_folds.c report/top.c
            report/event_groups.c report/event_keys.c report/event_people.c report/event_report.c
            report/event_best.c report/event_sums.c report/memo.c report/rowless.c
            watch/journal.c watch/journals_file.c watch/watch.c watch/watch_causes.c watch/watch_compare.c
            watch/watch_fields.c watch/watch_file.c watch/watch_keep.c watch/watch_program.c watch/watch_read.c
            watch/watch_digests.c watch/watch_tables.c
            ${index_x86} ${index_arm}
    USES oneid_base oneid_cluster oneid_lookup oneid_segment Threads::Threads)

# The inner loops rely on the auto-vectoriser; one file per instruction set, chosen at run time.
set(index_fast "$<$<CONFIG:Release,RelWithDebInfo>:-O3>")
set_source_files_properties(query/kernels.c measure/formula_kernels.c measure/formula_chunk.c
    measure/formula_lanes.c measure/formula_piece.c measure/aggregate.c measure/fold.c measure/fold_keys.c
    data/joined.c measure/fold_top.c measure/scan.c report/event_groups.c report/event_people.c report/event_sums.c
    PROPERTIES COMPILE_OPTIONS "${index_fast}")
if(index_x86)
    target_compile_definitions(oneid_segment_index PRIVATE INDEX_KERNELS_X86)
    set_source_files_properties(query/kernels_avx2.c measure/formula_kernels_avx2.c PROPERTIES
        COMPILE_OPTIONS "${index_fast};-mavx2;-mpopcnt;-mbmi")
    set_source_files_properties(query/kernels_avx512.c measure/formula_kernels_avx512.c PROPERTIES COMPILE_OPTIONS
        "${index_fast};-mavx512f;-mavx512bw;-mavx512vl;-mavx512vpopcntdq;-mpopcnt;-mbmi;-mprefer-vector-width=512")
elseif(index_arm)
    set_source_files_properties(query/kernels.c measure/formula_kernels.c PROPERTIES
        COMPILE_DEFINITIONS INDEX_KERNELS_ARM)
    set_source_files_properties(${index_arm} PROPERTIES COMPILE_OPTIONS "${index_fast}")
endif()
# Lets the loops over places vectorise. It changes no result.
set_property(SOURCE measure/formula_kernels.c measure/formula_kernels_avx2.c measure/formula_kernels_avx512.c
    measure/formula_kernels_neon.c APPEND PROPERTY COMPILE_OPTIONS -fno-math-errno -fno-trapping-math)
