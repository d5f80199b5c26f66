// What clients ask for.
#include "actors/gateway/rpc/desk.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <troupe/base/turn_lists.hpp>

namespace troupe::rpc {
problem ended_as(session_end cause) {
  problem why;
  why.what =
      cause == session_end::moved ? problem::kind::session_moved : problem::kind::session_expired;
  return why;
}

desk::desk(settings fixed, std::uint64_t first_number, std::function<void()> work)
    : settings_(fixed), work_(std::move(work)), next_number_(first_number),
      streams_({fixed.lane, fixed.most_stream_bytes, fixed.max_contents_bytes}) {}

desk::member* desk::find(std::uint64_t number) {
  // Whoever asks is looked for again to be answered.
  auto*& last = found_[number % found_.size()];
  if (last && last->number == number) return last;
  const auto found = by_number_.find(number);
  if (found == by_number_.end()) return nullptr;
  last = found->second;
  return last;
}

void desk::work() {
  if (!std::exchange(turn_pending_, true)) work_();
}

desk_turn desk::take_turn() {
  turn_.reads.lane = turn_.withdrawn.lane = settings_.lane;
  note_length(last_turn_.reads, turn_.reads.requests);
  note_length(last_turn_.writes, turn_.writes.requests);
  note_length(last_turn_.touches, turn_.touches.sessions);
  const bool bound = hint_.disk_bound(now_);
  turn_.writes.disk_bound = turn_.opens.disk_bound = bound;
  turn_.readers_wait = hint_.must_tell(now_, !turn_.writes.requests.empty());
  barriers_.turn_ends();
  auto followed = streams_.take_turn();
  const auto move_behind = [](auto& into, auto& from) {
    into.insert(into.end(), std::make_move_iterator(from.begin()),
                std::make_move_iterator(from.end()));
  };
  move_behind(turn_.reads.requests, followed.watches);
  move_behind(turn_.identities, followed.identities);
  move_behind(turn_.gone.watchers, followed.gone);
  turn_.questions = std::move(followed.questions);
  turn_pending_ = false;
  return std::exchange(turn_, {});
}

zxid desk::touch(std::uint64_t session) {
  if (const auto* const one = find(session)) heard(*one);
  return applied_;
}

void desk::heard(const member& one) {
  if (one.ended || one.passive || !one.session) return;
  hint_.heard(one.link, now_);
  expect_as_many(turn_.touches.sessions, last_turn_.touches);
  turn_.touches.sessions.push_back(one.session);
  work();
}

void desk::identify(std::uint64_t session, identities who) {
  auto* const one = find(session);
  if (!one) return;
  one->who = std::move(who);
  turn_.identities.push_back({{settings_.lane, one->number}, one->who});
  streams_.identify(session, one->who);
  work();
}

template <class Operations>
void desk::start_all(std::uint64_t session, Operations& all, std::unique_ptr<pending_batch> asked) {
  auto* const from = find(session);
  if (!from) return;
  heard(*from);
  ++counters_.batches;
  auto& made = *asked;
  made.place = from->batches.size();
  from->batches.push_back(std::move(asked));
  // One more, so that it is not finished while it begins.
  made.missing = all.size() + 1;
  counters_.outstanding += all.size() + 1;
  for (std::uint32_t i = 0; i < all.size(); ++i) {
    slot expected;
    expected.of = &made;
    expected.index = i;
    if (from->ended)
      settle(*from, expected, {applied_, ended_as(*from->ended)});
    else
      start(*from, std::move(expected), all[i]);
  }
  made.result.at = std::max(made.result.at, applied_);
  misses_one_less(*from, made);
}

void desk::submit(std::uint64_t session, std::vector<operation>&& operations,
                  std::unique_ptr<pending_batch> asked) {
  // These are large, and resizing would make all of each zero first.
  asked->result.outcomes.assign(operations.size(), outcome{});
  start_all(session, operations, std::move(asked));
}

void desk::submit(std::uint64_t session, std::span<const plain_operation> operations,
                  std::unique_ptr<pending_batch> asked) {
  for (const auto& one : operations)
    asked->result.plain.emplace_back().of = one.what;
  start_all(session, operations, std::move(asked));
}

void desk::start(member& from, slot&& expected, const plain_operation& op) {
  switch (op.what) {
  case plain_operation::kind::get:
    read(from, std::move(expected)) = get_data_op{std::string{op.path}, false};
    return;
  case plain_operation::kind::exists:
    read(from, std::move(expected)) = exists_op{std::string{op.path}, false};
    return;
  case plain_operation::kind::set_data:
    return write(from, std::move(expected),
                 set_data_op{std::string{op.path}, blob{op.data}, op.version}, op.request_id);
  }
}

void desk::start(member& from, slot&& expected, operation& op) {
  if (auto* const known = std::get_if<problem>(&op.what))
    return settle(from, expected, {applied_, std::move(*known)});
  if (auto* const writes = std::get_if<write_op>(&op.what))
    return write(from, std::move(expected), std::move(*writes), op.request_id);
  if (const auto* const listing = std::get_if<read_op>(&op.what);
      listing && std::holds_alternative<list_sessions_op>(*listing) && !may_list_sessions(from)) {
    return settle(
        from, expected,
        {applied_,
         problem{problem::kind::of_tree, error_code::no_auth, 0, 0,
                 "listing sessions needs an identity from the option admins of gateway.http"}});
  }
  expected.barrier = barrier_for(op.how_new);
  if (op.how_new.what == freshness::kind::at_least) expected.wanted = op.how_new.wanted;
  if (auto* const reads = std::get_if<read_op>(&op.what)) {
    read(from, std::move(expected)) = std::move(*reads);
    return;
  }
  expected.listed = std::make_unique<list_op>(std::get<list_op>(std::move(op.what)));
  start_page(from, std::move(expected));
}

bool desk::may_list_sessions(const member& caller) const {
  const bool permitted =
      admins_.empty() ||
      (caller.who && std::ranges::find_first_of(*caller.who, admins_) != caller.who->end());
  // Passive members belong to the HTTP gateway, which has recorded the request.
  if (auto* const audit = settings_.audit; audit && !caller.passive)
    audit->admin(audit_protocol::native, caller.who, caller.session, "list_sessions", "",
                 permitted);
  return permitted;
}

std::optional<std::uint64_t> desk::link_of(std::uint64_t number) const {
  for (const auto* table : {&by_number_, &routes_})
    if (const auto found = table->find(number); found != table->end()) return found->second->link;
  return std::nullopt;
}

void desk::write(member& from, slot&& expected, write_op&& op, std::uint64_t request_id) {
  ++counters_.writes;
  expected.sequence = next_sequence();
  from.newest_write = expected.sequence;
  routes_.emplace(expected.sequence, &from);
  expect_as_many(turn_.writes.requests, last_turn_.writes);
  turn_.writes.requests.push_back(
      {{serving_.server, serving_.start, settings_.lane, expected.sequence},
       from.session,
       from.who,
       request_id,
       std::move(op),
       from.since});
  from.slots.push(std::move(expected));
  work();
}

read_op& desk::read(member& from, slot&& expected) {
  ++counters_.reads;
  hint_.read(now_);
  // What comes behind this in the session waits for the same, so that outcomes stay in order.
  from.newest_write = std::max(from.newest_write, expected.barrier);
  expected.sequence = next_sequence();
  expect_as_many(turn_.reads.requests, last_turn_.reads);
  auto& request = turn_.reads.requests.emplace_back();
  request.sequence = expected.sequence;
  request.after = from.newest_write;
  request.connection = from.number;
  request.session = from.session;
  request.who = from.who;
  from.slots.push(std::move(expected));
  work();
  return request.op;
}

/// The sync that has to be waited for; zero if none.
std::uint64_t desk::barrier_for(const freshness& how_new) {
  if (how_new.what == freshness::kind::local) return 0;
  const bool at_least = how_new.what == freshness::kind::at_least;
  if (at_least && how_new.wanted <= known_applied_) return 0;
  // A zxid that anybody was told is committed, so a sync brings it here.
  const auto lag = at_least ? nanoseconds{0} : how_new.lag;
  if (const auto usable = barriers_.usable(now_, lag)) return usable->sequence;
  const auto sequence = next_sequence();
  turn_.writes.requests.push_back({{serving_.server, serving_.start, settings_.lane, sequence},
                                   session_id{},
                                   nullptr,
                                   0,
                                   sync_op{"/"},
                                   zxid{}});
  barriers_.begin(sequence, now_);
  work();
  return sequence;
}

}  // namespace troupe::rpc
