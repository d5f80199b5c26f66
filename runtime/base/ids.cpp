#include <troupe/base/ids.hpp>

#include <troupe/base/text.hpp>

namespace troupe {
namespace {

std::string hexadecimal(std::uint64_t value) { return "0x" + hex_number(value); }

}  // namespace

std::string to_string(zxid id) { return hexadecimal(id.value); }
std::string to_string(session_id id) { return hexadecimal(id.value); }

}  // namespace troupe
