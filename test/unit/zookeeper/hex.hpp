/// Bytes written as hexadecimal digits.
#pragma once

#include <string>
#include <string_view>

#include <troupe/base/text.hpp>

namespace troupe::zk::test {

/// Throws unless `digits` is hexadecimal.
inline std::string from_hex(std::string_view digits) { return troupe::from_hex(digits).value(); }

}  // namespace troupe::zk::test
