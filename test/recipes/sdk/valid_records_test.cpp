/// A listing skips the records that its handler could not read.
#include <catch2/catch.hpp>

#include <string>
#include <vector>

#include <troupe/sdk/typed_recipe.hpp>
#include <troupe/testing/memory_tree.hpp>

#include "schemas/mailbox.capnp.h"

namespace troupe::sdk {

TEST_CASE("read_valid_records skips missing, corrupt and mistyped records") {
  testing::memory_tree tree;
  tree.run([](decision_tree& view) {
    txn in{view, "/mail"};
    const auto box = in.mount() / "box";
    write_record<mailbox::Receipt>(in, box / "failed",
                                   [](auto root) { root.initFailure().setMessage("full"); });
    write_record<mailbox::Receipt>(in, box / "sent", [](auto root) { root.setSize(7); });
    in.put(box / "text", "no record");
    // A valid message, whose failure has a struct in place of its text.
    write_record<mailbox::Receipt>(in, box / "mistyped", [](auto root) {
      capnp::AnyStruct::Builder failure = root.initFailure();
      failure.getPointerSection()[0].initAsAnyStruct(1, 0);
    });
    const auto mistyped = read_record<mailbox::Receipt>(in, box / "mistyped").value();
    REQUIRE_THROWS(mistyped->getFailure().getMessage());

    const std::vector<std::string> names{".sdk", "failed", "missing", "mistyped", "sent", "text"};
    const auto valid = read_valid_records<mailbox::Receipt>(in, box, names);
    REQUIRE(valid.size() == 2);
    CHECK(valid[0].first == "failed");
    CHECK(view_of(valid[0].second->getFailure().getMessage()) == "full");
    CHECK(valid[1].first == "sent");
    CHECK(valid[1].second->getSize() == 7);
  });
}

}  // namespace troupe::sdk
