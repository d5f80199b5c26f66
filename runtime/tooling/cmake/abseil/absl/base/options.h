/// Stands before Abseil's header in the search path, because that one includes <ciso646>, which has
/// a #warning.
#pragma once

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wcpp"
#include_next <absl/base/options.h>
#pragma GCC diagnostic pop
