oneid_fuzz(NAME fuzz_unpack CORPUS corpus/unpack USES oneid_unpack PkgConfig::ZIP)
