/// The version of CAF's headers.
#pragma once

#include <caf/config.hpp>

/// The version as a string literal. CAF 0.17 defines only a number.
#if CAF_MAJOR_VERSION == 0
static_assert(CAF_VERSION == 1706, "Troupe supports CAF 0.17.6 and 1.1");
#define TROUPE_CAF_VERSION_TEXT "0.17.6"
#else
static_assert(CAF_MAJOR_VERSION == 1 && CAF_MINOR_VERSION == 1,
              "Troupe supports CAF 0.17.6 and 1.1");
#define TROUPE_CAF_VERSION_TEXT CAF_VERSION_STR
#endif
