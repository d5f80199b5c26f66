#include <troupe/base/check.hpp>

#include "test/fuzz/targets.hpp"
#include "test/unit/http/request_property.hpp"

namespace troupe::fuzz {

void http_framing(std::string_view input) {
  TROUPE_CHECK(http::test::parses_consistently(input), "the requests depend only on the bytes");
}

}  // namespace troupe::fuzz
