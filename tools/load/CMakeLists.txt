# oneid-load: writes generated events and expected answers, puts load on a cluster, reports results.
add_subdirectory(report)
oneid_layer(load
    HEADERS include/load/commands.h include/load/drive.h include/load/event.h include/load/expected.h
            include/load/histogram.h include/load/host.h include/load/measure.h include/load/mix.h
            include/load/options.h include/load/output.h include/load/page.h include/load/population.h
            include/load/processes.h include/load/result.h include/load/result_json.h
            include/load/result_text.h include/load/series.h include/load/skew.h include/load/view.h
            include/load/watermark.h include/load/workload.h
    SOURCES check.c drive.c event.c expected.c gen_command.c histogram.c host.c load.c measure.c mix.c
            options.c output.c page.c population.c processes.c report_command.c result.c result_read.c
            result_text.c result_write.c run_command.c series.c skew.c view.c watermark.c
            workload.c
    USES oneid_base oneid_client oneid_cluster oneid_gen oneid_formats
    OWNS PkgConfig::JANSSON oneid_load_assets m)

add_executable(oneid-load main.c)
target_link_libraries(oneid-load PRIVATE oneid_warnings oneid_load)
