/// The payload of a report frame: `MemberReport` of schemas/peer.capnp.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/member_report.hpp>

namespace troupe::peer {

std::string encode_report(const member_report& report);
/// Returns nothing if the bytes are corrupt or exceed `member_report::max_bytes`.
std::optional<member_report> decode_report(std::string_view bytes);

}  // namespace troupe::peer
