#include "competitors.hpp"

#include <algorithm>
#include <limits>

namespace locks::test {

using troupe::error_code;

namespace {

/// As Curator sorts: by the number that the server has given.
bool is_first(const std::string& node, const std::vector<std::string>& names) {
  constexpr std::size_t digits = 10;
  const auto number = [](const std::string& name) { return name.substr(name.size() - digits); };
  const auto first =
      std::min_element(names.begin(), names.end(), [&](const std::string& a, const std::string& b) {
        return number(a) < number(b);
      });
  return first != names.end() && node.ends_with(*first);
}

/// What Curator's recipe has in the name of a claim. Plain clients never read.
const char* marker_of(const arena& at) {
  if (at.readers) return "-__WRIT__";
  return at.priorities < 0 ? "-lock-" : "-latch-";
}

}  // namespace

bool fencing_store::write(const lock_caller::held& by) {
  if (by.token < std::max(newest_.token, newest_reader_)) {
    refused_.push_back(by.node);
    return false;
  }
  // It could not tell two holders with one token apart.
  if (by.token == newest_.token) CHECK(by.node == newest_.node);
  newest_ = by;
  return true;
}

bool fencing_store::read(const lock_caller::held& by) {
  if (by.token < newest_.token) {
    refused_.push_back(by.node);
    return false;
  }
  if (by.token < newest_reader_) ++shared_;
  newest_reader_ = std::max(newest_reader_, by.token);
  return true;
}

std::optional<std::uint32_t> arena::leader() {
  for (std::uint32_t i = 1; i <= world.ensemble.size(); ++i) {
    if (!world.ensemble.client(i).leads() || world.ensemble.server(i).paused()) continue;
    if (std::exchange(led_by, i) != i) ++leaders;
    return i;
  }
  return std::nullopt;
}

// ------------------------------------------------------------------ native

void native_competitor::step(arena& at, bool wishes) {
  if (at.world.ensemble.server(member_).paused()) return;  // it stands still, too
  // When it goes on, it does not know what has happened: the first that it does is to write.
  if (now_ == stage::holding && !use_store(at)) now_ = stage::refused;
  if (!has_session(at)) return;
  const auto leader = at.leader();
  if (!leader) return;
  if (call_ != 0) return take_answer(at, *leader);
  if (now_ == stage::idle && wishes) {
    now_ = stage::asking;
    request_ = ++at.world.requests;
  }
  if (now_ == stage::holding && at.world.ensemble.world().random().chance(1, 3))
    now_ = stage::releasing;
  call(at, *leader);
}

bool native_competitor::use_store(arena& at) const {
  return reads(at) ? at.store.read(has_) : at.store.write(has_);
}

/// Its client may have lost the session, and everything with it.
bool native_competitor::has_session(arena& at) {
  auto& client = at.world.ensemble.client(member_);
  if (session_ && client.session() == session_) return true;
  *this = native_competitor{member_, number_};
  if (!client.connected()) return false;
  if (!client.session()) client.open(arena::session_timeout);
  session_ = client.session();
  return static_cast<bool>(session_);
}

void native_competitor::call(arena& at, std::uint32_t leader) {
  auto& calls = at.world.calls;
  const auto owner = std::to_string(number_);
  if (now_ == stage::releasing) call_ = calls.release(leader, session_, has_.path, has_.token);
  if (now_ == stage::asking && at.readers)
    call_ = calls.read_or_write(leader, session_, owner, arena::path, reads(at), request_);
  else if (now_ == stage::asking && at.priorities < 0)
    call_ = calls.acquire(leader, session_, owner, {arena::path}, request_, -1);
  if (now_ == stage::asking && at.priorities >= 0)
    call_ = calls.stand(leader, session_, owner, arena::path,
                        static_cast<std::int32_t>(number_) % (at.priorities + 1), request_);
  asked_ = leader;
}

void native_competitor::take_answer(arena& at, std::uint32_t leader) {
  if (!at.world.host.ended(call_)) {
    if (asked_ != leader) call_ = 0;  // as gateways do it: the same call, at the next leader
    return;
  }
  const auto& calls = at.world.calls;
  const auto call = std::exchange(call_, 0);
  if (!calls.succeeded(call)) return;  // again
  if (now_ == stage::releasing || !calls.acquired(call).granted) {
    now_ = stage::idle;
    return;
  }
  now_ = stage::holding;
  has_ = calls.acquired(call).locks.at(0);
  at.grants.push_back(has_.token);
}

// ------------------------------------------------------------------- plain

void plain_competitor::step(arena& at, bool wishes) {
  if (at.world.ensemble.server(member_).paused()) return;
  if (now_ == stage::holding && !at.store.write(node_)) now_ = stage::refused;
  const auto session = at.world.ensemble.client(member_).session();
  if (!session || session != session_) {
    now_ = stage::idle;
    session_ = session;
    ++attempt_;
    return;
  }
  if (now_ == stage::holding && at.world.ensemble.world().random().chance(1, 3))
    now_ = stage::leaving;
  if (now_ == stage::idle && wishes) make(at);
  if (now_ == stage::waiting) look(at);
  if (now_ == stage::leaving) leave(at);
}

void plain_competitor::make(arena& at) {
  troupe::create_op op;
  op.path = std::string{arena::path} + "/_c_" + uuid_ + marker_of(at);
  op.acl = {{troupe::permission_all, {"world", "anyone"}}};
  op.kind = troupe::node_kind::ephemeral;
  op.sequential = true;
  now_ = stage::busy;
  at.world.ensemble.client(member_).begin_write(
      std::move(op), [this, attempt = ++attempt_](const auto& answer) {
        if (attempt != attempt_) return;
        now_ = stage::idle;
        if (!answer || answer->front().error != error_code::ok) return;
        const auto& made = answer->front();
        node_ = {arena::path, made.stat.czxid.value, made.path};
        now_ = stage::waiting;
      });
}

void plain_competitor::look(arena& at) {
  now_ = stage::busy;
  at.world.ensemble.client(member_).begin_read(
      troupe::get_children_op{arena::path}, [this, &at, attempt = attempt_](const auto& answer) {
        if (attempt != attempt_) return;
        now_ = stage::waiting;
        if (!answer || answer->error != error_code::ok) return;
        if (!is_first(node_.node, answer->names.to_vector())) return;
        now_ = stage::holding;
        at.finds.push_back(node_.token);
      });
}

void plain_competitor::leave(arena& at) {
  now_ = stage::busy;
  at.world.ensemble.client(member_).begin_write(
      troupe::delete_op{node_.node}, [this, attempt = attempt_](const auto& answer) {
        if (attempt != attempt_) return;
        const bool gone = answer && (answer->front().error == error_code::ok ||
                                     answer->front().error == error_code::no_node);
        now_ = gone ? stage::idle : stage::leaving;
      });
}

// --------------------------------------------------------------- observers

void term_listener::step(arena& at) {
  auto& calls = at.world.calls;
  const auto leader = at.leader();
  if (!leader) return;
  if (call_ != 0) {
    if (const auto term = calls.observed(call_)) {
      CHECK((heard_.empty() || term->token > heard_.back().token));
      heard_.push_back(*term);
    } else if (!at.world.host.ended(call_) && asked_ == *leader) {
      return;
    }
  }
  const auto session = at.world.ensemble.client(*leader).session();
  if (!session) return;
  asked_ = *leader;
  // Only of newer terms, not of what a leader says.
  call_ = calls.observe(*leader, session, arena::path,
                        heard_.empty() ? 0 : heard_.back().token,
                        std::numeric_limits<std::int32_t>::max());
}

void term_listener::check(const std::vector<std::uint64_t>& tokens) const {
  for (std::size_t i = 1; i < heard_.size(); ++i) {
    if (heard_[i].overrun) continue;
    for (const auto token : tokens) {
      INFO("between " << heard_[i - 1].token << " and " << heard_[i].token);
      CHECK_FALSE((token > heard_[i - 1].token && token < heard_[i].token));
    }
  }
}

}  // namespace locks::test
