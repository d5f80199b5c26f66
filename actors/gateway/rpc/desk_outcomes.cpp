// What comes back from the tree.
#include <algorithm>
#include <utility>
#include <variant>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/check.hpp>

#include "actors/gateway/rpc/core/pages.hpp"
#include "actors/gateway/rpc/desk.hpp"

namespace troupe::rpc {
namespace {

/// The first part of a result of which names are still to come, if any.
read_result* unfinished_part(read_result& result) {
  if (result.names_to_come > 0) return &result;
  for (auto& one : result.items)
    if (one.names_to_come > 0) return &one;
  return nullptr;
}

std::uint64_t names_to_come(const read_result& result) {
  auto bytes = result.names_to_come;
  for (const auto& one : result.items)
    bytes += one.names_to_come;
  return bytes;
}

problem names_too_large(std::uint64_t size, std::uint64_t limit) {
  problem why;
  why.what = problem::kind::too_large;
  why.size = size;
  why.limit = limit;
  why.text = "the names do not fit into a reply; list children page by page (up to 256MiB of "
             "names per parent), and ephemeral znodes with a longer prefix";
  return why;
}

problem as_problem(error_code error) {
  problem why;
  why.error = error;
  return why;
}

problem problem_of_read(const read_result& failed) {
  auto why = as_problem(failed.error);
  why.limit = failed.limit;
  why.text = failed.limit != 0 ? failed.data.view() : denial_of(failed);
  return why;
}

/// Names of a directory that is listed page by page are held until it is sorted, but not without
/// end.
constexpr std::uint64_t most_listed_bytes = std::uint64_t{256} << 20;
/// A session that waits for nothing keeps room for so many batches.
constexpr std::size_t most_idle_batches = 16;

}  // namespace

void desk::on(role::tree::output& message) {
  for (auto& item : message.items) {
    if (auto* const read = std::get_if<role::tree::read_reply>(&item))
      deliver(*read);
    else
      std::visit([this](auto& one) { deliver(one); }, item);
  }
  core_.delivered_through(message.applied);
  core_.use_level(message.level);
  tell_events();
  streams_changed();
}

desk::slot desk::take_slot(member& from, std::uint64_t sequence) {
  TROUPE_CHECK(!from.slots.empty() && from.slots.front().sequence == sequence,
               "outcomes of one session come in the order of its operations");
  return from.slots.pop();
}

/// The batch is gone if this was the last that it missed.
void desk::settle(member& from, const slot& expected, outcome&& what) {
  auto& result = expected.of->result;
  generalise(result);
  const auto& placed = result.outcomes[expected.index] = std::move(what);
  settled(from, *expected.of, placed.at, size_of(placed));
}

/// The same, of a batch that is still plain.
void desk::settle_plain(member& from, const slot& expected, zxid at, const stat& facts,
                        blob&& data) {
  auto& placed = expected.of->result.plain[expected.index];
  placed.at = at;
  placed.stat = facts;
  placed.data = std::move(data);
  settled(from, *expected.of, at, size_of(placed));
}

/// The same, of an outcome that is in its place.
void desk::settled(member& from, pending_batch& of, zxid at, std::size_t bytes) {
  of.result.at = std::max(of.result.at, at);
  of.result.bytes += bytes;
  hold(from, bytes);
  misses_one_less(from, of);
}

void desk::misses_one_less(member& from, pending_batch& of) {
  --counters_.outstanding;
  if (--of.missing > 0) return;
  let_go(from, of.result.bytes);
  of.result.events = from.events_told;
  of.done(take_batch(from, of));
}

/// The last one takes its place.
std::unique_ptr<pending_batch> desk::take_batch(member& from, const pending_batch& which) {
  auto& all = from.batches;
  all[which.place].swap(all.back());
  all[which.place]->place = which.place;
  auto taken = std::move(all.back());
  all.pop_back();
  if (all.empty() && all.capacity() > most_idle_batches) all.shrink_to_fit();
  return taken;
}

void desk::hold(member& one, std::size_t more) {
  one.held += more;
  one.connection->held += more;
}

void desk::let_go(member& one, std::size_t less) {
  one.held -= less;
  one.connection->held -= less;
}

void desk::deliver(role::tree::write_reply& item) {
  const bool succeeded = item.results.empty() || item.results.front().error == error_code::ok;
  if (barriers_.finish(item.sequence, succeeded)) return;
  const auto [writer, ticket] = core_.on(item);
  if (!writer) return;
  auto& from = static_cast<member&>(*writer);
  const auto expected = take_slot(from, ticket);
  if (from.closing == ticket) from.closing = 0;
  if (gateways::reports_move(item)) core_.evict(from);
  // The answer to a `member_request` has a text beside its Stat.
  const bool only_stat = item.results.size() == 1 && item.results.front().path.empty();
  if (succeeded && only_stat && !expected.of->result.plain.empty())
    settle_plain(from, expected, item.zxid, item.results.front().stat, {});
  else
    settle(from, expected, {item.zxid, std::move(item.results)});
  leave_if_answered(from);
}

void desk::deliver(role::tree::read_reply& item) {
  auto* const from = find(item.connection);
  if (!from) {
    // A listing cache without its watch notices each change by the directory's Stat.
    if (item.result.error == error_code::quota_exceeded)
      streams_.fail(item.connection, problem_of_read(item.result));
    return;
  }
  auto expected = take_slot(*from, item.sequence);
  if (item.result.error == error_code::ok && !expected.of->result.plain.empty()) {
    settle_plain(*from, expected, item.zxid, item.result.stat, std::move(item.result.data));
    return leave_if_answered(*from);
  }
  if (!unfinished_part(item.result)) {
    complete(*from, std::move(expected), item.zxid, std::move(item.result));
    return leave_if_answered(*from);
  }
  const auto bytes = names_to_come(item.result);
  const bool too_large = bytes > most_name_bytes(expected.listed != nullptr);
  from->lists.push_back(
      {std::move(expected), item.zxid, std::move(item.result), bytes, too_large, false, 0});
}

/// Of a list that is sorted and cut into pages more is held than fits into a reply.
std::uint64_t desk::most_name_bytes(bool listed) const {
  return listed ? most_listed_bytes : settings_.most_reply_bytes;
}

void desk::deliver(role::tree::read_piece& item) {
  auto* const from = find(item.connection);
  if (!from || from->lists.empty()) return;
  auto& first = from->lists.front();
  auto& part = *unfinished_part(first.result);
  if (item.given_up) {
    first.given_up = true;
    part.names_to_come = 0;
  } else {
    part.names_to_come -= item.names.bytes().size();
    const auto more = first.too_large ? 0 : item.names.bytes().size();
    if (!first.too_large && first.of.scan)
      first.of.scan->add(std::move(item.names), *first.of.listed);
    else if (!first.too_large)
      part.names.append(item.names);
    first.here += more;
    hold(*from, more);
  }
  if (unfinished_part(first.result)) return;
  auto whole = std::move(first);
  from->lists.pop_front();
  let_go(*from, whole.here);
  if (whole.given_up) {
    settle(*from, whole.of, {whole.at, as_problem(error_code::system_error)});
  } else if (whole.too_large) {
    const auto limit = most_name_bytes(whole.of.listed != nullptr);
    settle(*from, whole.of, {whole.at, names_too_large(whole.bytes, limit)});
  } else {
    complete(*from, std::move(whole.of), whole.at, std::move(whole.result));
  }
  leave_if_answered(*from);
}

void desk::complete(member& from, slot&& expected, zxid at, read_result&& result) {
  // Clients take any answer for success. Without one, they repeat the request with the same zxid.
  if (expected.restores_watches && result.error == error_code::quota_exceeded) {
    from.connection->watches_refused = true;
    return;
  }
  if (barriers_.failed(expected.barrier))
    return settle(from, expected, {at, as_problem(error_code::not_read_only)});
  if (expected.wanted > at) {
    problem behind;
    behind.what = problem::kind::behind;
    behind.limit = at.value;
    behind.text = "the requested zxid is newer than the ensemble's last transaction; read the "
                  "current state again";
    return settle(from, expected, {at, std::move(behind)});
  }
  if (result.error != error_code::ok) return settle(from, expected, {at, problem_of_read(result)});
  if (expected.listed) return listed(from, std::move(expected), at, std::move(result));
  // Results are large: each is moved only once.
  auto& shown = expected.of->result.outcomes[expected.index];
  shown.at = at;
  shown.what = std::move(result);
  settled(from, *expected.of, at, size_of(shown));
}

/// First the names have come, then, if they were asked for, the nodes of a page of them.
void desk::listed(member& from, slot&& expected, zxid at, read_result&& result) {
  auto& shown = expected.of->result.outcomes[expected.index];
  if (!expected.has_names) {
    const auto parent = result.stat;
    auto made = make_page(expected, std::move(result));
    expected.barrier = 0;
    if (!made) return start_page(from, std::move(expected));
    expected.has_names = true;
    auto& page = *made;
    page.parent = parent;
    const bool whole = page.names.empty() || !(expected.listed->stats || expected.listed->data);
    if (!whole) {
      multi_read_op nodes;
      const auto& path = expected.listed->path;
      // Each is asked for by its whole path.
      shorten(page, settings_.most_reply_bytes, path.size());
      for (const auto& name : page.names)
        nodes.items.emplace_back(get_data_op{(path == "/" ? path : path + "/") + name, false});
      shown = {at, std::move(page)};
      read(from, std::move(expected)) = std::move(nodes);
      return;
    }
    shorten(page, settings_.most_reply_bytes);
    return settle(from, expected, {at, std::move(page)});
  }
  auto page = std::get<name_page>(std::move(shown.what));
  add_nodes(page, std::move(result.items));
  if (!expected.listed->data)
    for (auto& node : page.nodes)
      node.data = {};
  shorten(page, settings_.most_reply_bytes);
  settle(from, expected, {shown.at, std::move(page)});
}

void desk::deliver(role::tree::watch_event& item) {
  for (const auto number : item.connections) {
    auto* const to = find(number);
    if (!to) {
      streams_.fired(number);
      listings_.on_event(number, item.kind, item.path, item.zxid);
    }
    if (!to || !to->watcher || to->ended) continue;
    if (to->events.empty()) with_events_.push_back(number);
    to->events.push_back({item.kind, item.path, item.zxid});
    ++to->events_told;
    ++counters_.events;
  }
}

/// Outcomes say how many events came before them, so these may leave together.
void desk::tell_events() {
  for (const auto number : std::exchange(with_events_, {}))
    if (auto* const to = find(number)) tell_events(*to);
}

void desk::tell_events(member& to) {
  if (!to.events.empty()) to.watcher->happened(std::exchange(to.events, {}));
}

}  // namespace troupe::rpc
