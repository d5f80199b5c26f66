// What clients ask for.
#include "actors/gateway/rpc/desk.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::rpc {
problem ended_as(session_end cause) {
  problem why;
  why.what =
      cause == session_end::moved ? problem::kind::session_moved : problem::kind::session_expired;
  return why;
}

desk::desk(settings fixed, std::uint64_t first_number, std::function<void()> work)
    : settings_(fixed), work_(std::move(work)), core_(fixed.lane, first_number, *this),
      streams_({fixed.lane, fixed.most_stream_bytes, fixed.max_contents_bytes}) {}

desk_turn desk::take_turn() {
  desk_turn turn{core_.take_turn(now_), {}};
  barriers_.turn_ends();
  auto followed = streams_.take_turn();
  const auto move_behind = [](auto& into, auto& from) {
    into.insert(into.end(), std::make_move_iterator(from.begin()),
                std::make_move_iterator(from.end()));
  };
  move_behind(turn.reads.requests, followed.watches);
  move_behind(turn.identities, followed.identities);
  move_behind(turn.gone.watchers, followed.gone);
  turn.questions = std::move(followed.questions);
  return turn;
}

zxid desk::touch(std::uint64_t session) {
  if (const auto* const one = find(session)) heard(*one);
  return told();
}

void desk::heard(const member& one) {
  if (one.ended || one.passive || !one.session) return;
  core_.hint().heard(one.link, now_);
  core_.touch(one.session);
}

void desk::identify(std::uint64_t session, identities who) {
  auto* const one = find(session);
  if (!one) return;
  one->who = std::move(who);
  core_.identify(*one, one->who);
  streams_.identify(session, one->who);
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
    if (from->ended || from->closing != 0)
      settle(*from, expected, {told(), ended_as(from->ended.value_or(session_end::client))});
    else
      start(*from, std::move(expected), all[i]);
  }
  made.result.at = std::max(made.result.at, told());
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
    return settle(from, expected, {told(), std::move(*known)});
  if (auto* const writes = std::get_if<write_op>(&op.what)) {
    if (auto* const revert = std::get_if<revert_op>(writes); revert && !admit(from, *revert)) {
      constexpr auto reason = static_cast<std::int64_t>(revert_op::refusal::not_admin);
      return settle(from, expected,
                    {told(), std::vector<write_result>{{error_code::no_auth, {}, {}, reason}}});
    }
    // The leader decides, and refuses a caller that `requires_admin` excludes.
    if (auto* const access = std::get_if<access_op>(writes)) {
      access->required =
          gateways::requirement_of(policy_.decide(gateways::admin_action::undo, from.who));
    }
    return write(from, std::move(expected), std::move(*writes), op.request_id);
  }
  if (const auto* const listing = std::get_if<read_op>(&op.what);
      listing && std::holds_alternative<list_sessions_op>(*listing) && !may_list_sessions(from)) {
    return settle(from, expected,
                  {told(), problem{problem::kind::of_tree, error_code::no_auth, 0, 0,
                                   policy_.denial("listing sessions", from.who)}});
  }
  expected.barrier = barrier_for(op.how_new);
  if (op.how_new.what == freshness::kind::at_least) expected.wanted = op.how_new.wanted;
  if (auto* const reads = std::get_if<read_op>(&op.what)) {
    expected.restores_watches = std::holds_alternative<set_watches_op>(*reads);
    read(from, std::move(expected)) = std::move(*reads);
    return;
  }
  expected.listed = std::make_unique<list_op>(std::get<list_op>(std::move(op.what)));
  start_page(from, std::move(expected));
}

bool desk::may_list_sessions(const member& caller) const {
  const bool permitted = policy_.may_inspect(caller.who);
  // Passive members belong to the HTTP gateway, which has recorded the request.
  if (auto* const audit = settings_.audit; audit && !caller.passive)
    audit->admin(audit_protocol::native, caller.who, caller.session, "list_sessions", "",
                 permitted);
  return permitted;
}

bool desk::admit(const member& caller, revert_op& revert) const {
  const auto access = policy_.decide(gateways::admin_action::undo, caller.who);
  if (access != gateways::admin_access::denied) {
    revert.required = gateways::requirement_of(access);
    return true;
  }
  // An admitted request is audited with its outcome, as every write is.
  if (auto* const audit = settings_.audit)
    audit->admin(audit_protocol::native, caller.who, caller.session, "undo", revert.path, false);
  return false;
}

std::optional<std::uint64_t> desk::link_of(std::uint64_t number) const {
  const auto* found = find(number);
  if (!found) found = static_cast<const member*>(core_.writer_of(number));
  return found ? std::optional{found->link} : std::nullopt;
}

void desk::write(member& from, slot&& expected, write_op&& op, std::uint64_t request_id) {
  ++counters_.writes;
  const bool closes = std::holds_alternative<close_session_op>(op);
  expected.sequence = core_.write(from, from.session, from.who, request_id, std::move(op));
  if (closes) from.closing = expected.sequence;
  from.slots.push(std::move(expected));
}

read_op& desk::read(member& from, slot&& expected) {
  ++counters_.reads;
  core_.hint().read(now_);
  auto& request = core_.read(from, from.session, from.who, expected.barrier);
  expected.sequence = request.sequence;
  from.slots.push(std::move(expected));
  return request.op;
}

/// The sync that has to be waited for; zero if none.
std::uint64_t desk::barrier_for(const freshness& how_new) {
  if (how_new.what == freshness::kind::local) return 0;
  const bool at_least = how_new.what == freshness::kind::at_least;
  if (at_least && how_new.wanted <= core_.applied()) return 0;
  // A zxid that anybody was told is committed, so a sync brings it here.
  const auto lag = at_least ? nanoseconds{0} : how_new.lag;
  if (const auto usable = barriers_.usable(now_, lag)) return usable->sequence;
  const auto sequence = core_.write_own({}, sync_op{"/"});
  barriers_.begin(sequence, now_);
  return sequence;
}

}  // namespace troupe::rpc
