#include <stdexcept>
#include <string>

#include <caf/message.hpp>
#include <caf/message_handler.hpp>
#include <catch2/catch.hpp>

#include <troupe/roles/handle.hpp>

#if CAF_MAJOR_VERSION == 0  // adapter_test.cpp has the cases for both versions

namespace envelope_test {

struct note {
  std::string text;
};
struct other {};

}  // namespace envelope_test

TROUPE_MESSAGE(envelope_test::note)
TROUPE_MESSAGE(envelope_test::other)

using envelope_test::note;
using troupe::envelope;

TEST_CASE("envelope: a message that an application keeps is handled later, by its type") {
  std::string heard;
  caf::message kept;
  {
    envelope<note> sent{note{"hello"}};
    kept = sent.move_content_to_message();
  }
  caf::message_handler handler{[&](envelope_test::other&) { heard = "the wrong one"; },
                               [&](note& what) { heard = std::move(what.text); }};
  CHECK(handler(kept));
  CHECK(heard == "hello");
}

TEST_CASE("envelope: what has one owner is not copied behind its back") {
  const envelope<note> sent{note{"hello"}};
  CHECK_THROWS_AS(sent.copy_content_to_message(), std::logic_error);
  CHECK_THROWS_AS(sent.copy(0), std::logic_error);
}

#endif
