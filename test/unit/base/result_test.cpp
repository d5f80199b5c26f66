#include <catch2/catch.hpp>

#include <memory>
#include <tuple>
#include <utility>

#include <troupe/base/result.hpp>
#include <troupe/client/request.hpp>

#include "test/support/child_process.hpp"

using namespace troupe;

TEST_CASE("a result that is given up gives its value away") {
  const auto one = std::make_shared<int>(7);
  result<std::shared_ptr<int>> has{one};
  const auto copied = *has;
  CHECK(one.use_count() == 3);
  const auto moved = *std::move(has);
  CHECK(one.use_count() == 3);
  CHECK((copied == one && moved == one));
}

TEST_CASE("reading the value of a failed result aborts with its error") {
  const auto read = [](auto failed) { return test::in_child([&] { std::ignore = *failed; }); };
  const auto call = read(call_result<int>{call_error{.code = "no_node", .message = "no /a%s"}});
  CHECK(call.aborted);
  CHECK(call.says("error: no_node: no /a%s\n"));
  CHECK_FALSE(call.says("bug in Troupe"));
  CHECK(read(result<int>{failure{"no disk"}}).says("error: no disk\n"));
  CHECK(read(result<int, client::problem>{client::problem{.text = "lost"}}).says("error: lost\n"));
  CHECK(read(result<std::string, int>{7}).says("error: (no message)\n"));
}
