/// The members of a group of entities send each other these messages. Never change them.
/// The samples are typed values, because their bytes depend on the version of CAF.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>

#include <caf/error.hpp>
#include <caf/message.hpp>
#include <caf/sec.hpp>

namespace troupe::test::frozen_entities {

/// The partition's token, the terms, and the request, which begins with the key. The terms are four
/// times the request's deadline on the receiver's clock, plus the kind of the caller.
using forwarded_with_terms = std::tuple<std::uint64_t, std::uint64_t, caf::message>;
/// The sender's incarnation and the group. The answer is the receiver's clock
/// in milliseconds, as a `std::int64_t`.
using probe = std::tuple<std::uint64_t, std::string>;
/// The same, and whether it is the second farewell. The answer is a `bool`.
using farewell = std::tuple<std::uint64_t, std::string, bool>;

/// The answer of the member `ann` for a key that it does not own.
inline caf::error moved(const std::string& key) {
  return caf::make_error(caf::sec::runtime_error, std::string{"entity_moved"},
                         "the request for the key " + key +
                             " of the group carts has failed at ann: the partition has moved; "
                             "send it to the next owner",
                         std::string{}, std::uint16_t{1003}, std::uint64_t{0}, std::uint64_t{0});
}

}  // namespace troupe::test::frozen_entities
