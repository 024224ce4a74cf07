oneid_layer(segment HEADERS include/segment/catalogue.h include/segment/chance.h include/segment/expand.h include/segment/expr.h
                            include/segment/function_list.h include/segment/measure.h include/segment/period.h
                            include/segment/report.h include/segment/spelling.h include/segment/value.h
                            include/segment/report_cells.h include/segment/report_texts.h include/segment/suggestion.h
                            include/segment/row_filter.h include/segment/row_names.h
                            include/segment/within.h include/segment/redacted.h include/segment/joined.h
                            include/segment/recommended.h
                            include/segment/nearest.h include/segment/parsed.h
    SOURCES amount.c catalogue.c check.c event_name.c expand.c expiring.c format.c hint.c lexer.c parser.c saved.c
            period.c row_filter.c row_names.c spelling.c suggestion.c value.c redacted.c parsed.c recommended.c
            arithmetic.c audit.c card.c case.c comparison.c events.c format_measure.c function.c operand.c parser_steps.c
            report.c report_cells.c report_events.c report_heads.c report_texts.c split.c walk.c window.c
            chance.c catalogue_build.c catalogue_change.c consent.c equal.c solar.c within.c columns.c joined.c nearest.c
            of_lines.c
    USES oneid_base oneid_cluster oneid_lookup m)
target_include_directories(oneid_segment PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
