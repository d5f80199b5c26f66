#include <troupe/base/check.hpp>

#include "actors/gateway/http/access/token_table.hpp"
#include "test/fuzz/targets.hpp"

namespace troupe::fuzz {

void tokens_file(std::string_view input) {
  const auto table = http::token_table::parse(input);
  if (!table) {
    TROUPE_CHECK(table.error().message.size() < 200, "an error does not quote the file");
    return;
  }
  TROUPE_CHECK(!table->find(""), "the empty token is never valid");
  const auto* const found = table->find(input.substr(0, input.find(' ')));
  TROUPE_CHECK(!found || !found->subject.id.empty(), "a token stands for an identity");
}

}  // namespace troupe::fuzz
