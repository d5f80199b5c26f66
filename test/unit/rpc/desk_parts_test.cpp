// The classes that own the state of the desk.
#include <catch2/catch.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "actors/gateway/rpc/child_pager.hpp"
#include "actors/gateway/rpc/member_table.hpp"

using namespace troupe;

namespace {

using finished_batches = std::vector<rpc::finished_batch>;

struct kept_batch final : rpc::pending_batch {
  explicit kept_batch(finished_batches& into) : finished(into) {}
  void done(std::unique_ptr<rpc::pending_batch>) override { finished.push_back(std::move(result)); }
  finished_batches& finished;
};

/// One member in connection 1.
struct desk_parts final : gateways::session_listener {
  void handshake_done(gateways::session_client&, const role::tree::session_reply&) override {}
  void session_moved(gateways::session_client&, std::size_t) override {}
  void session_ended(gateways::session_client&, const role::tree::session_ended&) override {}

  /// Starts a batch whose operations have the sequence numbers from 1 to `operations`.
  void submit(std::uint32_t operations) {
    auto owner = std::make_unique<kept_batch>(finished);
    owner->result.outcomes.resize(operations);
    auto& batch = queue.open_batch(std::move(owner), operations);
    for (std::uint32_t index = 0; index < operations; ++index) {
      rpc::operation_slot slot;
      slot.sequence = index + 1;
      slot.batch = &batch;
      slot.index = index;
      queue.push(std::move(slot));
    }
    queue.close_batch(batch, {5});
  }

  finished_batches finished;
  std::uint64_t outstanding = 0;
  gateways::session_core core{1, 1, *this};
  rpc::member_table members{core, outstanding};
  rpc::session_member& client = members.add(1, nullptr, {7});
  rpc::operation_queue& queue = client.operations;
};

}  // namespace

TEST_CASE(
    "operation queue: a batch is answered with its last outcome, and holds bytes until then") {
  desk_parts parts;
  parts.submit(2);
  parts.queue.settle_read(parts.queue.pop(1), {6}, {});
  CHECK((parts.finished.empty() && parts.outstanding == 1 && parts.members.sums_of(1).held > 0));
  parts.queue.count_event();
  for (const auto& slot : parts.queue.take_newest(1))
    parts.queue.settle(slot, {{5}, rpc::ended_as(rpc::session_end::moved)});
  REQUIRE(parts.finished.size() == 1);
  CHECK((parts.finished[0].at == zxid{6} && parts.finished[0].events == 1));
  CHECK((parts.outstanding == 0 && parts.members.sums_of(1).held == 0));
}

TEST_CASE("operation queue: names in chunks are joined, unless they exceed the limit") {
  const bool fits = GENERATE(false, true);
  desk_parts parts;
  parts.submit(1);
  role::tree::read_piece first{0, {"a"}}, second{0, {"b"}};
  read_result reply;
  const auto bytes = reply.names_to_come = 2 * first.names.bytes().size();
  parts.queue.await_names({parts.queue.pop(1), {6}, std::move(reply)}, fits ? bytes : bytes - 1);
  CHECK_FALSE(parts.queue.add_names(first));
  CHECK(parts.members.sums_of(1).held == (fits ? bytes / 2 : 0));
  const auto whole = parts.queue.add_names(second);
  if (fits)
    CHECK(whole.value().result.names.size() == 2);
  else
    CHECK(std::get<rpc::problem>(parts.finished.at(0).outcomes.at(0).what).size == bytes);
  CHECK((!parts.queue.awaits_tree() && parts.members.sums_of(1).held == 0));
}

TEST_CASE("member table: a removed member leaves nothing in the totals") {
  desk_parts parts;
  const auto number = parts.client.number;
  parts.client.set_counted(true);
  parts.client.set_counted(true);
  CHECK(parts.members.sums_of(1).sessions == 1);
  parts.submit(2);
  parts.queue.settle_read(parts.queue.pop(1), {6}, {});
  parts.members.remove(parts.client);
  const auto& sums = parts.members.sums_of(1);
  CHECK((sums.sessions == 0 && sums.held == 0 && parts.outstanding == 0));
  CHECK((parts.members.find(number) == nullptr && parts.finished.empty()));
}

TEST_CASE("child pager: a page with data takes a second read, and shows the state of the first") {
  desk_parts parts;
  std::uint64_t names_read = 0;
  rpc::child_pager pager{parts.core, 1 << 20, names_read};
  rpc::page_read listing{{"/a", "", "", 2, true, true}};
  CHECK(std::holds_alternative<get_children_op>(pager.start(listing)));
  read_result children;
  children.names = {"z", "x", "y"};
  const auto second = pager.advance(listing, {6}, std::move(children), {});
  CHECK(std::get<multi_read_op>(std::get<read_op>(second)).items.size() == 2);
  read_result nodes;
  nodes.items.resize(2);
  nodes.items[0].error = error_code::no_node;
  const auto result = std::get<rpc::outcome>(pager.advance(listing, {7}, std::move(nodes), {}));
  const auto& page = std::get<rpc::name_page>(result.what);
  CHECK(page.names == std::vector<std::string>{"y"});
  CHECK((page.more && result.at == zxid{6} && names_read == 3));
}
