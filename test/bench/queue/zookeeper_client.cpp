// The requests of kazoo's LockingQueue, with three savings that favour ZooKeeper. A consumer sets
// no watches, tries the next entry after a lost claim instead of listing again, and does not read
// its claim back before it deletes the entry.
#include <algorithm>
#include <deque>
#include <utility>

#include "queue_client.hpp"

namespace bench {
namespace {

constexpr std::string_view entries_path = "/entries", claims_path = "/taken";
/// The entries that a consumer tries, beyond those that it wants, before it lists again.
constexpr std::size_t spare_candidates = 64;

std::string child_of(std::string_view parent, std::string_view name) {
  return std::string{parent}.append("/").append(name);
}

std::vector<std::string_view> read_children(std::string_view body) {
  in_bytes in{body};
  std::vector<std::string_view> names(static_cast<std::size_t>(std::max(in.int32(), 0)));
  for (auto& name : names)
    name = in.text();
  return names;
}

class zookeeper_client final : public queue_client {
public:
  void open() override {
    put_connect(out, 30'000);
    expect(step::handshake);
  }

  void put(const std::vector<std::string>& messages) override {
    for (const auto& data : messages)
      put_create(out, expect(step::put), child_of(entries_path, "entry-100-"), data,
                 persistent_sequential);
  }

  void take(std::size_t max) override {
    wanted_ = max;
    put_read(out, expect(step::list_entries), opcode::get_children, entries_path, false);
  }

  void ack() override {
    const auto frame = out.begin_frame();
    out.int32(expect(step::ack));
    out.int32(static_cast<std::int32_t>(opcode::multi));
    for (const auto& message : taken) {
      for (const auto parent : {entries_path, claims_path}) {
        put_multi_header(out, opcode::remove);
        out.text(child_of(parent, message.receipt));
        out.int32(-1);
      }
    }
    put_multi_end(out);
    out.end_frame(frame);
  }

  std::size_t receive(std::string_view input) override {
    if (input.size() < 4) return 0;
    const auto size = static_cast<std::size_t>(in_bytes{input}.int32());
    if (input.size() < 4 + size) return 0;
    const auto frame = input.substr(4, size);
    const auto request = std::move(requests_.at(0));
    requests_.pop_front();
    --unanswered_;
    if (request.kind == step::handshake)
      create_parents();
    else
      handle(request, read_reply(frame));
    return 4 + size;
  }

private:
  enum class step { handshake, parent, put, list_entries, list_claims, claim, get, release, ack };
  struct pending_request {
    step kind;
    std::string entry;
  };

  /// Records a request, and returns its xid.
  std::int32_t expect(step kind, std::string entry = {}) {
    requests_.push_back({kind, std::move(entry)});
    ++unanswered_;
    return ++xid_;
  }

  void create_parents() {
    for (const auto parent : {entries_path, claims_path})
      put_create(out, expect(step::parent), parent, "", 0);
  }

  void handle(const pending_request& request, const reply& answer) {
    const auto& [kind, entry] = request;
    if (kind == step::parent && answer.error == error_node_exists) return;
    if (kind == step::claim && answer.error == error_node_exists) return claim_next();
    if (kind == step::get && answer.error == error_no_node)
      return put_remove(out, expect(step::release), child_of(claims_path, entry));
    if (answer.error != 0) throw bench_error("ZooKeeper answers " + error_name(answer.error));
    switch (kind) {
    case step::list_entries:
      return keep_first_entries(read_children(answer.body));
    case step::list_claims:
      return claim_unclaimed(read_children(answer.body));
    case step::claim:
      return put_read(out, expect(step::get, entry), opcode::get_data,
                      child_of(entries_path, entry), false);
    case step::get:
      return taken.push_back({entry, std::string{in_bytes{answer.body}.text()}});
    case step::release:
      return claim_next();
    case step::ack:
      // Each result of a failed multi has the type -1.
      if (in_bytes{answer.body}.int32() == -1)
        throw bench_error("verify: ZooKeeper did not delete an entry and its claim");
      return;
    default:
      return;
    }
  }

  void keep_first_entries(std::vector<std::string_view> names) {
    const auto count = std::min(names.size(), wanted_ + spare_candidates);
    const auto end = names.begin() + static_cast<std::ptrdiff_t>(count);
    std::partial_sort(names.begin(), end, names.end());
    candidates_ = std::deque<std::string>(names.begin(), end);
    put_read(out, expect(step::list_claims), opcode::get_children, claims_path, false);
  }

  void claim_unclaimed(const std::vector<std::string_view>& claims) {
    for (const auto name : claims)
      std::erase(candidates_, name);
    for (auto count = std::min(wanted_, candidates_.size()); count > 0; --count)
      claim_next();
  }

  void claim_next() {
    if (candidates_.empty()) {
      if (!busy() && taken.empty()) take(wanted_);
      return;
    }
    put_create(out, expect(step::claim, candidates_.front()),
               child_of(claims_path, candidates_.front()), "consumer", ephemeral);
    candidates_.pop_front();
  }

  std::deque<pending_request> requests_;  ///< The unanswered requests, oldest first.
  std::deque<std::string> candidates_;    ///< The entries that this take may still claim, in order.
  std::size_t wanted_ = 0;                ///< The `max` of the latest take.
  std::int32_t xid_ = 0;
};

}  // namespace

std::unique_ptr<queue_client> make_zookeeper_client() {
  return std::make_unique<zookeeper_client>();
}

}  // namespace bench
