oneid_fuzz(NAME fuzz_csv CORPUS corpus/csv USES oneid_formats)
