/* The table of all marks. It has its own file, so that a new mark compiles nothing else. */
#include "match.h"

const struct code_format CODE_FORMATS[] = {
#include "code_formats.inc"
};
const size_t CODE_FORMATS_COUNT = sizeof CODE_FORMATS / sizeof *CODE_FORMATS;
