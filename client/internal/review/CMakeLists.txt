# The figures of an automation: its dry run, people by step and effect. oneidctl and the gateway drive it.
oneid_layer(review
    HEADERS include/review/campaigns.h
            include/review/letters.h include/review/results.h include/review/review.h include/review/specimen.h
            include/review/uplift.h include/review/wording.h
    SOURCES answer.c dry_run.c edit.c effect.c listed.c missed.c nameless.c new_levels.c old_posts.c resume.c risks.c review.c steps.c
            campaigns.c letters.c redefine.c sample.c specimen.c results.c results_answer.c results_paid.c results_text.c twins.c uplift.c wording.c
    USES oneid_automation oneid_client oneid_cluster oneid_formats oneid_health oneid_recommend oneid_segment
    OWNS m PkgConfig::JANSSON)
