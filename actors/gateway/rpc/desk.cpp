#include "actors/gateway/rpc/desk.hpp"

#include <algorithm>
#include <iterator>
#include <string>
#include <variant>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/history_origin.hpp>

namespace troupe::rpc {
namespace {

/// The names of a paged directory count as held until they are sorted, and may exceed a reply.
constexpr std::uint64_t most_listed_bytes = std::uint64_t{256} << 20;

problem tree_problem(error_code error, std::string text = {}, std::uint64_t limit = 0) {
  return {problem::kind::of_tree, error, limit, 0, std::move(text)};
}

problem problem_of_read(const read_result& failed) {
  auto text = failed.limit != 0 ? std::string{failed.data.view()} : std::string{denial_of(failed)};
  return tree_problem(failed.error, std::move(text), failed.limit);
}

problem behind(zxid applied, const char* text) {
  return {problem::kind::behind, error_code::ok, applied.value, 0, text};
}

}  // namespace

desk::desk(settings fixed, std::uint64_t first_number, std::function<void()> work)
    : settings_(fixed), work_(std::move(work)), core_(fixed.lane, first_number, *this),
      members_(core_, counters_.outstanding),
      streams_({fixed.lane, fixed.most_stream_bytes, fixed.max_contents_bytes}),
      pager_(core_, fixed.most_reply_bytes, counters_.listed_names) {}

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

void desk::tick(bool modest) {
  streams_.be_modest(modest);
  streams_.tick(core_.delivered());
  pager_.expire(now_, modest);
  members_.release_idle_memory();
  streams_changed();
}

void desk::on(const role::broadcast::serving_changed& message) {
  core_.on(message);
  if (!message.replaced) return;
  barriers_.begin_anew();
  pager_.expire(now_, true);  // Their watches are gone.
}

gateways::access_change desk::use_policy(const std::shared_ptr<const access_policy>& next) {
  policy_ = gateways::admin_policy{policy_.admins(), next};
  auto change = core_.use_policy(next);
  if (change.is_restrictive()) members_.close_sessions_of_removed_users(change);
  return change;
}

// ----------------------------------------------------------------- sessions

void desk::open(session_wish wish, std::unique_ptr<opening_sink> sink) {
  if (wish.seen > core_.applied()) {
    refusal_log_.client_ahead(wish.client_name, wish.seen, core_.applied(), now_);
    return sink->refused(behind(
        core_.applied(),
        "the client has seen a later state than this server has; connect to another member, or "
        "restart the client if the server's data was erased or restored"));
  }
  auto& client = members_.add(wish.link, std::move(wish.who), {});
  client.opening = std::move(sink);
  client.watcher = std::move(wish.watcher);
  client.client_name = std::move(wish.client_name);
  client.is_local_admin = wish.is_local_admin;
  client.resumes = static_cast<bool>(wish.resumes);
  if (client.resumes) {
    if (wish.seen != zxid{}) wish.seen_elsewhere.push_back(wish.seen);
    core_.resume(client, wish.resumes, std::move(wish.password), wish.timeout,
                 std::move(wish.seen_elsewhere), wish.wants_notice, wish.is_heartbeat);
  } else {
    core_.open(client, wish.timeout, client.caller);
  }
  core_.hint().heard(client.link, now_);
}

std::uint64_t desk::join_passively(std::uint64_t link, identities who, session_id session) {
  auto& client = members_.add(link, std::move(who), session);
  client.passive = true;
  return client.number;
}

void desk::handshake_done(gateways::session_client& holder,
                          const role::tree::session_reply& reply) {
  auto& to = static_cast<member&>(holder);
  const auto sink = std::move(to.opening);
  if (reply.error == error_code::ok) {
    to.session = reply.session;
    to.set_counted(true);
    members_.start_timeout(to, reply.timeout, now_);
    ++(to.resumes ? counters_.sessions_resumed : counters_.sessions_opened);
    // A client resumes with this zxid, so a server that lacks the session cannot call it expired.
    return sink->granted(
        {to.number, reply.session, reply.timeout, reply.password, std::max(told(), reply.zxid)});
  }
  auto error = to.resumes ? ended_as(session_end::expired) : tree_problem(reply.error);
  if (reply.error == error_code::not_read_only)
    error.text = "no session can be opened while writes are refused; check the free disk space of "
                 "the servers, then retry";
  remove(to);
  sink->refused(std::move(error));
}

bool desk::touch(std::uint64_t session) {
  auto* const client = members_.find(session);
  return client == nullptr || members_.renew(*client, now_);
}

void desk::identify(std::uint64_t session, identities who) {
  auto* const client = members_.find(session);
  if (!client) return;
  client->caller = std::move(who);
  core_.identify(*client, client->caller);
  streams_.identify(session, client->caller);
}

std::optional<std::pair<session_id, identities>> desk::client(std::uint64_t session) const {
  const auto* const found = members_.find(session);
  if (!found || found->ended || !found->session) return std::nullopt;
  return std::pair{found->session, found->caller};
}

std::optional<std::uint64_t> desk::link_of(std::uint64_t number) const {
  const auto* found = members_.find(number);
  if (!found) found = static_cast<const member*>(core_.writer_of(number));
  return found ? std::optional{found->link} : std::nullopt;
}

void desk::session_moved(gateways::session_client& holder, std::size_t dropped) {
  auto& former = static_cast<member&>(holder);
  if (dropped == 0) return end(former, session_end::moved);
  auto unanswered = former.operations.take_newest(dropped);
  end(former, session_end::moved);  // The member stays, because it has unanswered batches.
  for (const auto& expected : unanswered)
    former.operations.settle(expected, {told(), ended_as(session_end::moved)});
  leave_if_answered(former);
}

void desk::session_ended(gateways::session_client& holder, const role::tree::session_ended& ended) {
  const auto cause = ended.cause == close_cause::client    ? session_end::client
                     : ended.cause == close_cause::expired ? session_end::expired
                                                           : session_end::administrator;
  end(static_cast<member&>(holder), cause);
}

/// Earlier operations are still answered, and later ones are refused.
void desk::end(member& client, session_end cause) {
  if (client.ended) return;
  client.ended = cause;
  client.renew_by = member::no_deadline;
  client.set_counted(false);
  client.send_events();  // The transaction that ends a session can fire its watches.
  if (client.watcher) client.watcher->ended(cause);
  streams_.end_session(client.number, cause);
  leave_if_answered(client);
}

/// The tree drops a watcher's parked reads with its watches, so a watcher stays until its last
/// reply. This function may remove the member.
void desk::leave_if_answered(member& client) {
  if (client.dropped && !client.operations.has_batches()) return remove(client);
  if (client.ended && !client.operations.awaits_tree()) core_.drop_watcher(client.number);
}

void desk::remove(member& client) {
  core_.drop_watcher(client.number);
  streams_.drop_session(client.number);
  members_.remove(client);
}

void desk::release(std::uint64_t session) {
  auto* const client = members_.find(session);
  if (!client) return;
  client->dropped = true;
  leave_if_answered(*client);
}

void desk::release_link(std::uint64_t link) {
  for (const auto number : members_.of_link(link))
    if (auto* const client = members_.find(number)) remove(*client);
  members_.remove_link(link);
}

// --------------------------------------------------------------- operations

template <class Operations>
void desk::start_all(std::uint64_t session, Operations& all, std::unique_ptr<pending_batch> asked) {
  auto* const from = members_.find(session);
  if (!from) return;
  if (!members_.renew(*from, now_)) {
    (void)from->operations.open_batch(std::move(asked), all.size());  // It stays unanswered.
    return;
  }
  ++counters_.batches;
  auto& batch = from->operations.open_batch(std::move(asked), all.size());
  for (std::uint32_t i = 0; i < all.size(); ++i) {
    slot expected;
    expected.batch = &batch;
    expected.index = i;
    if (from->ended || from->closing != 0)
      from->operations.settle(expected,
                              {told(), ended_as(from->ended.value_or(session_end::client))});
    else
      start(*from, std::move(expected), all[i]);
  }
  from->operations.close_batch(batch, told());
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
    return from.operations.settle(expected, {told(), std::move(*known)});
  if (auto* const writes = std::get_if<write_op>(&op.what)) {
    if (auto* const revert = std::get_if<revert_op>(writes); revert && !admit(from, *revert)) {
      constexpr auto reason = static_cast<std::int64_t>(revert_op::refusal::not_admin);
      return from.operations.settle(
          expected, {told(), std::vector<write_result>{{error_code::no_auth, {}, {}, reason}}});
    }
    // The leader decides, and refuses a caller that `requires_admin` excludes.
    if (auto* const access = std::get_if<access_op>(writes)) {
      access->required = gateways::requirement_of(
          policy_.decide(gateways::admin_action::undo, from.caller, from.is_local_admin));
    }
    return write(from, std::move(expected), std::move(*writes), op.request_id);
  }
  auto* const reads = std::get_if<read_op>(&op.what);
  if (reads && std::holds_alternative<list_sessions_op>(*reads) && !may_list_sessions(from)) {
    auto denial = policy_.denial("listing sessions", from.caller);
    return from.operations.settle(expected,
                                  {told(), tree_problem(error_code::no_auth, std::move(denial))});
  }
  expected.barrier = barrier_for(op.how_new);
  if (op.how_new.what == freshness::kind::at_least) expected.wanted = op.how_new.wanted;
  if (reads) {
    expected.restores_watches = std::holds_alternative<set_watches_op>(*reads);
    read(from, std::move(expected)) = std::move(*reads);
    return;
  }
  expected.listing = std::make_unique<page_read>(page_read{std::get<list_op>(std::move(op.what))});
  auto first = pager_.start(*expected.listing);
  read(from, std::move(expected)) = std::move(first);
}

bool desk::may_list_sessions(const member& client) const {
  const bool permitted = policy_.may_inspect(client.caller);
  // Passive members belong to the HTTP gateway, which has recorded the request.
  if (auto* const audit = settings_.audit; audit && !client.passive)
    audit->admin(audit_protocol::native, client.caller, client.session, "list_sessions", "",
                 permitted);
  return permitted;
}

bool desk::admit(const member& client, revert_op& revert) const {
  const auto access =
      policy_.decide(gateways::admin_action::undo, client.caller, client.is_local_admin);
  if (access != gateways::admin_access::denied) {
    revert.required = gateways::requirement_of(access);
    return true;
  }
  // An admitted request is audited with its outcome, as every write is.
  if (auto* const audit = settings_.audit)
    audit->admin(audit_protocol::native, client.caller, client.session, "undo", revert.path, false);
  return false;
}

void desk::write(member& from, slot&& expected, write_op&& op, std::uint64_t request_id) {
  if (core_.server().trial && !is_allowed_in_trial(op)) [[unlikely]] {
    const auto* const reason =
        std::holds_alternative<access_op>(op)
            ? "this server follows a ZooKeeper ensemble, so it has no users, roles or tokens, and "
              "lists no quotas; those need the switch (docs/start/migration.md)"
            : trial_refusal;
    return from.operations.settle(expected,
                                  {told(), tree_problem(error_code::unimplemented, reason)});
  }
  ++counters_.writes;
  const bool closes = std::holds_alternative<close_session_op>(op);
  expected.sequence = core_.write(from, from.session, from.caller, request_id, std::move(op));
  if (closes) from.closing = expected.sequence;
  from.operations.push(std::move(expected));
}

read_op& desk::read(member& from, slot&& expected) {
  ++counters_.reads;
  core_.hint().read(now_);
  auto& request = core_.read(from, from.session, from.caller, expected.barrier);
  expected.sequence = request.sequence;
  from.operations.push(std::move(expected));
  return request.op;
}

/// Returns the sync that the read must wait for, or zero.
std::uint64_t desk::barrier_for(const freshness& how_new) {
  if (how_new.what == freshness::kind::local) return 0;
  const bool at_least = how_new.what == freshness::kind::at_least;
  if (at_least && how_new.wanted <= core_.applied()) return 0;
  // A zxid that a client has received is committed, so a sync brings it here.
  const auto lag = at_least ? nanoseconds{0} : how_new.lag;
  if (const auto usable = barriers_.usable(now_, lag)) return usable->sequence;
  const auto sequence = core_.write_own({}, sync_op{"/"});
  barriers_.begin(sequence, now_);
  return sequence;
}

// -------------------------------------------------------- the tree's output

void desk::on(role::tree::output& message) {
  for (auto& item : message.items) {
    if (auto* const reply = std::get_if<role::tree::read_reply>(&item))
      deliver(*reply);
    else
      std::visit([this](auto& content) { deliver(content); }, item);
  }
  core_.delivered_through(message.applied);
  core_.use_level(message.level);
  members_.send_events();
  streams_changed();
}

void desk::deliver(role::tree::write_reply& item) {
  const bool succeeded = item.results.empty() || item.results.front().error == error_code::ok;
  if (barriers_.finish(item.sequence, succeeded)) return;
  const auto [writer, ticket] = core_.on(item);
  if (!writer) return;
  auto& from = static_cast<member&>(*writer);
  const auto expected = from.operations.pop(ticket);
  if (from.closing == ticket) from.closing = 0;
  if (gateways::reports_move(item)) core_.evict(from);
  // The answer to a `member_request` has a text beside its Stat.
  const bool only_stat = item.results.size() == 1 && item.results.front().path.empty();
  if (succeeded && only_stat && !expected.batch->result.plain.empty())
    from.operations.settle_plain(expected, item.zxid, item.results.front().stat, {});
  else
    from.operations.settle(expected, {item.zxid, std::move(item.results)});
  leave_if_answered(from);
}

void desk::deliver(role::tree::read_reply& item) {
  auto* const from = members_.find(item.connection);
  if (!from) {
    // A listing cache without its watch notices each change by the directory's Stat.
    if (item.result.error == error_code::quota_exceeded)
      streams_.fail(item.connection, problem_of_read(item.result));
    return;
  }
  auto& queue = from->operations;
  auto expected = queue.pop(item.sequence);
  if (item.result.error == error_code::ok && !expected.batch->result.plain.empty()) {
    queue.settle_plain(expected, item.zxid, item.result.stat, std::move(item.result.data));
  } else if (operation_queue::lacks_names(item.result)) {
    const std::uint64_t limit = expected.listing ? most_listed_bytes : settings_.most_reply_bytes;
    return queue.await_names({std::move(expected), item.zxid, std::move(item.result)}, limit);
  } else {
    complete(*from, std::move(expected), item.zxid, std::move(item.result));
  }
  leave_if_answered(*from);
}

void desk::deliver(role::tree::read_piece& item) {
  auto* const from = members_.find(item.connection);
  if (!from || !from->operations.awaits_names()) return;
  if (auto whole = from->operations.add_names(item))
    complete(*from, std::move(whole->slot), whole->at, std::move(whole->result));
  leave_if_answered(*from);
}

void desk::complete(member& from, slot&& expected, zxid at, read_result&& result) {
  // Clients take any answer for success. Without one, they repeat the request with the same zxid.
  if (expected.restores_watches && result.error == error_code::quota_exceeded) {
    from.connection.watches_refused = true;
    return;
  }
  auto& queue = from.operations;
  if (barriers_.failed(expected.barrier))
    return queue.settle(expected, {at, tree_problem(error_code::not_read_only)});
  if (expected.wanted > at) {
    auto error = behind(at, "the requested zxid is newer than the ensemble's last transaction; "
                            "read the current state again");
    return queue.settle(expected, {at, std::move(error)});
  }
  if (result.error != error_code::ok) return queue.settle(expected, {at, problem_of_read(result)});
  if (!expected.listing) return queue.settle_read(expected, at, std::move(result));
  auto next = pager_.advance(*expected.listing, at, std::move(result), now_);
  if (auto* const page = std::get_if<outcome>(&next))
    return queue.settle(expected, std::move(*page));
  expected.barrier = 0;
  read(from, std::move(expected)) = std::get<read_op>(std::move(next));
}

void desk::deliver(role::tree::watch_event& item) {
  for (const auto number : item.connections) {
    auto* const to = members_.find(number);
    if (!to) {
      streams_.fired(number);
      pager_.on_event(number, item);
    } else if (to->watcher && !to->ended) {
      members_.queue_event(*to, {item.kind, item.path, item.zxid});
      ++counters_.events;
    }
  }
}

void desk::deliver(role::tree::session_ended& item) {
  if (end_observer_) end_observer_(item);
  core_.on(item);
}

// ------------------------------------------------------------------ streams

/// A read that ends when this server has applied every earlier write of the session.
class desk::before_stream final : public pending_batch {
public:
  before_stream(desk& owner, std::uint64_t session, stream_wish&& wish,
                std::unique_ptr<stream_sink> sink)
      : desk_(owner), session_(session), wish_(std::move(wish)), sink_(std::move(sink)) {}

  void done(std::unique_ptr<pending_batch>) override {
    auto* const error = std::get_if<problem>(&result.outcomes.front().what);
    if (error && error->what == problem::kind::behind) error->what = problem::kind::overrun;
    if (error && (error->what != problem::kind::of_tree || error->error != error_code::no_node))
      return sink_->refused(std::move(*error));
    const auto* const by = desk_.members_.find(session_);
    if (!by || by->ended) return sink_->refused(ended_as(by ? *by->ended : session_end::expired));
    desk_.streams_.open(desk_.core_.next_number(), session_, by->link, by->caller, std::move(wish_),
                        std::move(sink_));
    desk_.core_.want_turn();
  }

private:
  desk& desk_;
  const std::uint64_t session_;
  stream_wish wish_;
  std::unique_ptr<stream_sink> sink_;
};

void desk::follow(std::uint64_t session, stream_wish wish, std::unique_ptr<stream_sink> sink) {
  std::vector<operation> look(1);
  look.front().what = read_op{exists_op{.path = wish.path, .needs_read_grant = true}};
  // The client may have seen a state on another server that is still on its way to this one.
  if (wish.from == stream_wish::start::after)
    look.front().how_new = {freshness::kind::at_least, wish.after, {}};
  else if (wish.linearizable)
    look.front().how_new = {freshness::kind::max_lag, {}, {}};
  submit(session, std::move(look),
         std::make_unique<before_stream>(*this, session, std::move(wish), std::move(sink)));
}

}  // namespace troupe::rpc
