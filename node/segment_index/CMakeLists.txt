set(index_x86 "")
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|AMD64)$")
    set(index_x86 kernels_avx2.c kernels_avx512.c formula_kernels_avx2.c formula_kernels_avx512.c)
endif()
oneid_layer(segment_index HEADERS include/segment_index/index.h include/segment_index/watch.h
            include/segment_index/report.h include/segment_index/channels.h
    SOURCES apply.c breakdown.c column.c compile.c core.c dict.c digest.c estimate.c eval.c explain.c
            expiry.c facets.c gate.c hold.c ids.c index.c journal.c kernels.c load.c many.c match.c mem.c memory.c metric.c
            page.c query.c reg.c rows.c save.c session.c set.c tally.c watch.c watch_compare.c
            field_values.c filter.c recency.c recency_file.c changes.c changes_file.c checkpoint.c fileio.c
            formula.c formula_chunk.c formula_compare.c formula_compile.c formula_kernels.c
            formula_lanes.c formula_member.c formula_piece.c formula_scratch.c
            channels.c grouping.c remembered.c report.c report_columns.c report_folds.c top.c
            draft.c metric_saved.c metric_totals.c metric_unused.c refill.c row_files.c spill.c
            aggregate.c fold.c fold_compile.c fold_keys.c kept.c kept_chunk.c kept_list.c scan.c
            journals_file.c narrow.c watch_causes.c watch_fields.c watch_file.c watch_keep.c watch_read.c ${index_x86}
    USES oneid_base oneid_cluster oneid_segment Threads::Threads)
target_include_directories(oneid_segment_index PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})

# The inner loops rely on the auto-vectoriser; one file per instruction set, chosen at run time.
set(index_fast "$<$<CONFIG:Release,RelWithDebInfo>:-O3>")
set_source_files_properties(kernels.c formula_kernels.c formula_chunk.c formula_lanes.c formula_piece.c
    aggregate.c fold.c fold_keys.c scan.c PROPERTIES COMPILE_OPTIONS "${index_fast}")
if(index_x86)
    target_compile_definitions(oneid_segment_index PRIVATE INDEX_KERNELS_X86)
    set_source_files_properties(kernels_avx2.c formula_kernels_avx2.c PROPERTIES
        COMPILE_OPTIONS "${index_fast};-mavx2;-mpopcnt;-mbmi")
    set_source_files_properties(kernels_avx512.c formula_kernels_avx512.c PROPERTIES COMPILE_OPTIONS
        "${index_fast};-mavx512f;-mavx512bw;-mavx512vl;-mavx512vpopcntdq;-mpopcnt;-mbmi;-mprefer-vector-width=512")
endif()
# Lets the loops over places vectorise. It changes no result.
set_property(SOURCE formula_kernels.c formula_kernels_avx2.c formula_kernels_avx512.c
    APPEND PROPERTY COMPILE_OPTIONS -fno-math-errno -fno-trapping-math)
