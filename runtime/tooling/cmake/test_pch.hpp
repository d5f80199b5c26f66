#pragma once

// The modules of tests precompile this header in addition to pch.hpp.

// Catch2 then puts no `try` around each assertion. An unexpected exception still fails its test.
#define CATCH_CONFIG_FAST_COMPILE
#include <catch2/catch.hpp>
