#define FORMULA_KERNELS formula_kernels_avx512
#include "formula_kernels_internal.h"
