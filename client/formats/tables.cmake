target_sources(oneid_formats PRIVATE
    table/csv_answer.c table/csv_consent.c table/csv_guess_consent.c table/csv_guess_programme.c)
