/// The version of CAF's headers.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <caf/config.hpp>

/// Initialises an array of char with the version, such as "0.17.6". CAF 0.17 defines only a number.
#if CAF_MAJOR_VERSION == 0 && CAF_MINOR_VERSION == 17
#define TROUPE_CAF_VERSION_TEXT {'0', '.', '1', '7', '.', '0' + CAF_PATCH_VERSION, '\0'}
#elif CAF_MAJOR_VERSION == 1
#define TROUPE_CAF_VERSION_TEXT CAF_VERSION_STR
#else
#error "Troupe supports CAF 0.17 and 1.x"
#endif
