#include "actors/gateway/rpc/streams.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/pacer.hpp>

namespace troupe::rpc {
namespace {

using role::tree::read_changes;
using role::tree::tree_change;

/// Bytes of a change beside its path and data: pointers, numbers and a Stat.
constexpr std::size_t change_bytes = 160;
/// Most that is told in one piece, so that one stream holds up nothing else.
constexpr std::size_t piece_bytes = 256 * 1024;
/// A position that is so many transactions ahead of what its client knows is told, also without a
/// change: else the client would come back with one that has left the window.
constexpr std::uint64_t worth_a_mark = 1000;
/// A stream has this power of two as the part of its bound while all connections hold too much.
constexpr unsigned shift_of_the_modest = 4;
/// The cost of a request in a slice, in addition to the bytes of its response.
constexpr std::size_t question_cost = 16 * 1024;
/// The memory of an unacknowledged message. Its connection counts the bytes until they are sent.
constexpr std::size_t max_call_bytes = 1024;

std::size_t size_of(const tree_change& one) {
  return change_bytes + one.path.size() + one.data.size();
}

read_changes::start start_of(stream_wish::start from) {
  switch (from) {
  case stream_wish::start::now:
    return read_changes::start::now;
  case stream_wish::start::contents:
    return read_changes::start::contents;
  case stream_wish::start::after:
    break;
  }
  return read_changes::start::after;
}

problem overrun_of(zxid wanted, zxid oldest) {
  problem why;
  why.what = problem::kind::overrun;
  why.limit = oldest.value;
  why.text = formatted(
      "the server does not have all changes after {}; restart the stream with the current contents",
      to_string(wanted));
  return why;
}

problem too_large(std::size_t limit) {
  problem why;
  why.what = problem::kind::too_large;
  why.limit = limit;
  why.text = "the contents exceed max_reply_bytes (each znode counts as its path and data plus "
             "512 bytes); list them page by page, and follow the changes after the first page's "
             "zxid, or raise that option";
  return why;
}

problem too_many_contents(std::size_t limit) {
  problem error;
  error.error = error_code::throttled;
  error.limit = limit;
  error.text = "the unsent contents of other watches exceed a quarter of max_held_bytes of "
               "gateway.rpc; retry later";
  return error;
}

}  // namespace

void streams::open(std::uint64_t number, std::uint64_t session, std::uint64_t link, identities who,
                   stream_wish wish, std::unique_ptr<stream_sink> sink) {
  auto made = std::make_unique<stream>();
  auto& one = *made;
  one.number = number;
  one.session = session;
  one.link = link;
  one.who = std::move(who);
  one.wish = std::move(wish);
  one.sink = std::move(sink);
  one.position = one.wish.after;
  all_.emplace(number, std::move(made));
  // The watch comes before the question, so whatever follows the answer fires it.
  turn_.watches.push_back({number, 0, number, session_id{}, one.who,
                           add_watch_op{one.wish.path, watch_mode::persistent_recursive}});
  advance(one);
}

void streams::ask(stream& one) {
  one.asking = true;
  ++questions_;
  spend(question_cost);
  one.behind = false;
  read_changes question;
  question.token = one.number;
  question.prefix = one.wish.path;
  question.after = one.position;
  question.who = one.who;
  question.from = one.opened ? read_changes::start::after : start_of(one.wish.from);
  const bool whole = question.from == read_changes::start::contents;
  question.most_bytes = whole ? settings_.most_contents_bytes : std::min(room(one), piece_bytes);
  turn_.questions.push_back(std::move(question));
}

std::size_t streams::room(const stream& one) const noexcept {
  const auto most = settings_.most_untaken_bytes >> (modest_ ? shift_of_the_modest : 0);
  // However small the share, something may always be under way.
  if (one.untaken == 0) return std::max<std::size_t>(most, 1);
  return most > one.untaken ? most - one.untaken : 0;
}

/// Does what there is room for.
void streams::advance(stream& one) {
  if (one.queued || !has_work(one)) return;
  one.queued = true;
  ready_.push(one.wish.path, one.number);
  serve_ready();
}

bool streams::has_work(const stream& one) const noexcept {
  return !one.asking && room(one) > 0 && (!one.opened || one.behind || !one.contents.empty());
}

void streams::serve_ready() {
  while (!ready_.empty() && !paused() && questions_ < max_questions) {
    const auto found = all_.find(ready_.pop());
    if (found == all_.end()) continue;
    auto& one = *found->second;
    if (has_work(one)) one.contents.empty() ? ask(one) : tell_contents(one);
    one.queued = has_work(one);
    if (one.queued) ready_.push(one.wish.path, one.number);
  }
}

bool streams::paused() const noexcept { return spent_ >= sdk::pacer::slice_bytes; }

void streams::begin_slice() {
  spent_ = 0;
  serve_ready();
}

void streams::spend(std::size_t bytes) {
  spent_ += bytes;
  turn_.slice_ended = paused();
}

void streams::count_sent(stream& one, std::size_t bytes) {
  one.untaken += bytes;
  hold(one, one.call_bytes, std::min(bytes, max_call_bytes));
  spend(bytes);
}

// ------------------------------------------------------------- from clients

void streams::taken(std::uint64_t number, std::size_t bytes) {
  const auto found = all_.find(number);
  if (found == all_.end()) return;
  auto& one = *found->second;
  one.untaken -= std::min(bytes, one.untaken);
  let_go(one, one.call_bytes, std::min(bytes, max_call_bytes));
  advance(one);
}

void streams::close(std::uint64_t number) {
  if (all_.contains(number)) remove(number);
}

void streams::remove(std::uint64_t number) {
  const auto found = all_.find(number);
  auto& one = *found->second;
  let_go(one, one.call_bytes, one.call_bytes);
  let_go(one, one.contents_bytes, one.contents_bytes);
  turn_.gone.push_back({settings_.lane, number});
  // The sink may hold what closes other streams.
  const auto gone = all_.extract(found);
}

std::vector<std::uint64_t> streams::of_session(std::uint64_t session) const {
  std::vector<std::uint64_t> mine;
  for (const auto& [number, one] : all_)
    if (one->session == session) mine.push_back(number);
  return mine;
}

void streams::identify(std::uint64_t session, const identities& who) {
  for (const auto number : of_session(session)) {
    all_.at(number)->who = who;
    turn_.identities.push_back({{settings_.lane, number}, who});
  }
}

void streams::end_session(std::uint64_t session, session_end cause) {
  for (const auto number : of_session(session)) {
    const auto found = all_.find(number);
    if (found == all_.end()) continue;
    auto& one = *found->second;
    if (one.opened)
      one.sink->ended({cause, {}, {}, {}});
    else
      one.sink->refused(ended_as(cause));
    remove(number);
  }
}

void streams::drop_session(std::uint64_t session) {
  for (const auto number : of_session(session))
    close(number);
}

// ------------------------------------------------------------- from the tree

void streams::fired(std::uint64_t number) {
  const auto found = all_.find(number);
  if (found == all_.end()) return;
  found->second->behind = true;
  advance(*found->second);
}

void streams::fail(std::uint64_t number, problem error) {
  const auto found = all_.find(number);
  if (found == all_.end()) return;
  auto& one = *found->second;
  if (one.opened)
    one.sink->ended({{}, one.position, {}, std::move(error)});
  else
    one.sink->refused(std::move(error));
  remove(number);
}

void streams::tick(zxid applied) {
  for (auto& [number, one] : all_) {
    if (one->position < applied) one->behind = true;
    advance(*one);
  }
}

void streams::on(role::tree::changes& message) {
  if (questions_ > 0) --questions_;
  take_answer(message);
  serve_ready();
}

void streams::take_answer(role::tree::changes& message) {
  const auto found = all_.find(message.token);
  if (found == all_.end()) return;
  auto& one = *found->second;
  one.asking = false;
  if (message.overrun || message.too_large) {
    if (one.opened)
      one.sink->ended({{}, one.position, message.oldest, {}});
    else
      one.sink->refused(message.overrun ? overrun_of(one.position, message.oldest)
                                        : too_large(settings_.most_contents_bytes));
    return remove(message.token);
  }
  if (!message.denial.empty()) {
    problem denied;
    denied.error = error_code::no_auth;
    denied.text = std::move(message.denial);
    return fail(message.token, std::move(denied));
  }
  if (const auto limit = one.wish.max_link_bytes;
      !one.opened && limit != 0 && held(one.link) >= limit)
    return fail(message.token, too_many_contents(limit));
  drop_known_skips(one, message.changes);
  if (!one.opened) return begin(one, message);
  one.behind = one.behind || message.more;
  tell(one, std::move(message.changes), message.through);
  advance(one);
}

/// Reporting a subtree at each of its changes would disclose when they happen.
void streams::drop_known_skips(stream& one, std::vector<tree_change>& changes) {
  constexpr std::size_t max_remembered = 256;
  std::erase_if(changes, [&](const tree_change& change) {
    if (change.what != tree_change::kind::skipped) return false;
    // Only the entry of a closed znode has a czxid, which tells it from an earlier znode there.
    const auto created = change.stat.czxid.value;
    if (created != 0 && !one.wish.reports_closed) return true;
    const std::size_t hash = std::hash<std::string>{}(change.path) + created;
    if (std::ranges::count(one.skipped, hash) != 0) return true;
    if (one.skipped.size() == max_remembered) one.skipped.erase(one.skipped.begin());
    one.skipped.push_back(hash);
    return false;
  });
}

void streams::begin(stream& one, role::tree::changes& message) {
  one.opened = true;
  one.behind = one.behind || message.more;
  const bool whole = one.wish.from == stream_wish::start::contents;
  one.announced = one.wish.from == stream_wish::start::after ? one.wish.after : message.through;
  one.sink->opened(one.number, one.announced);
  if (!whole) {
    tell(one, std::move(message.changes), message.through);
    return advance(one);
  }
  one.position = message.through;
  for (auto& node : message.changes) {
    if (!one.wish.data) node.data = {};
    hold(one, one.contents_bytes, size_of(node));
    one.contents.push_back(std::move(node));
  }
  // Also of nothing the client hears that it is complete.
  if (one.contents.empty()) one.sink->happened({}, one.position, 0);
  advance(one);
}

void streams::tell(stream& one, std::vector<tree_change>&& changes, zxid through) {
  one.position = through;
  const bool newer_epoch = through.epoch() > one.announced.epoch();
  const bool far = newer_epoch || through.value - one.announced.value >= worth_a_mark;
  if (changes.empty() && !far) return;
  std::size_t bytes = change_bytes;
  for (auto& change : changes) {
    if (!one.wish.data) change.data = {};
    bytes += size_of(change);
  }
  told_ += changes.size();
  one.announced = through;
  count_sent(one, bytes);
  one.sink->happened(changes, through, bytes);
}

void streams::tell_contents(stream& one) {
  std::vector<tree_change> piece;
  std::size_t bytes = 0;
  const auto most = std::min(room(one), piece_bytes);
  while (!one.contents.empty() && (piece.empty() || bytes < most)) {
    bytes += size_of(one.contents.front());
    piece.push_back(std::move(one.contents.front()));
    one.contents.pop_front();
  }
  let_go(one, one.contents_bytes, bytes);
  count_sent(one, bytes);
  told_ += piece.size();
  one.sink->happened(piece, one.contents.empty() ? one.position : zxid{}, bytes);
}

// ------------------------------------------------------------------ counting

void streams::hold(stream& one, std::size_t& field, std::size_t more) {
  field += more;
  held_[one.link] += more;
}

void streams::let_go(stream& one, std::size_t& field, std::size_t less) {
  less = std::min(less, field);
  field -= less;
  const auto found = held_.find(one.link);
  if (found == held_.end()) return;
  found->second -= less;
  if (found->second == 0) held_.erase(found);
}

std::size_t streams::held(std::uint64_t link) const {
  if (held_.empty()) return 0;  // as mostly, and this is asked for each call of a client
  const auto found = held_.find(link);
  return found == held_.end() ? 0 : found->second;
}

bool streams::has_turn() const noexcept {
  return !turn_.watches.empty() || !turn_.gone.empty() || !turn_.identities.empty() ||
         !turn_.questions.empty() || turn_.slice_ended;
}

}  // namespace troupe::rpc
