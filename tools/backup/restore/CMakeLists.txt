oneid_messages(plan)

oneid_layer(restore
    HEADERS include/restore/choice.h include/restore/deep.h include/restore/folders.h include/restore/plan.h
            include/restore/layout.h include/restore/order.h include/restore/replay.h include/restore/reshard.h include/restore/work.h
            include/restore/line.h include/restore/rehearsal.h
    SOURCES choice.c deep.c folders.c layout.c line.c order.c pass.c plan.c plan_file.c rehearsal.c replay.c reshard.c work.c
    USES oneid_archive oneid_offline oneid_plan_generated
    OWNS oneid_restored Threads::Threads)
set_source_files_properties(plan_file.c work.c PROPERTIES COMPILE_DEFINITIONS _XOPEN_SOURCE=700) # realpath, nftw
