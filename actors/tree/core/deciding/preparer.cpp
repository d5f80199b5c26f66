#include "actors/tree/core/deciding/preparer.hpp"

#include <limits>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/deciding/access_run.hpp"
#include "actors/tree/core/deciding/checks.hpp"
#include "actors/tree/core/deciding/revert_run.hpp"
#include "actors/tree/core/state/access.hpp"
#include "runtime/base/internal/overloaded.hpp"

namespace troupe::tree {
namespace {

constexpr std::size_t uninterrupted_operations = 16;
/// The change lists that are kept for reuse take less than a megabyte.
constexpr std::size_t max_spare_lists = 2048, max_spare_capacity = 2;

using internal::overloaded;

bool is_empty(const write_op& op) noexcept {
  const auto* multi = std::get_if<multi_op>(&op);
  const auto* script = std::get_if<script_op>(&op);
  return (multi && multi->items.empty()) || (script && script->steps.empty());
}

/// Sessions themselves begin and end once anyway.
bool is_remembered(const write_op& op) noexcept {
  return !std::holds_alternative<create_session_op>(op) &&
         !std::holds_alternative<close_session_op>(op);
}

size_budget::writer kind_of_writer(const write_op& op, const tree_growth& growth) noexcept {
  constexpr std::int64_t max_claim_bytes = 1024;
  const auto* create = std::get_if<create_op>(&op);
  const bool claims =
      create && create->kind == node_kind::ephemeral && growth.total <= max_claim_bytes;
  return claims ? size_budget::writer::claimant : size_budget::writer::client;
}

/// Whether the session has used the number in this request id for another request.
bool reuses_number(const write_request& request, const state& committed, const overlay& pending) {
  const auto* script = std::get_if<script_op>(&request.op);
  if (!script || script->key != 0 || script->fingerprint == 0) return false;
  const auto conflicts = [&](std::uint64_t id) {
    return id != request.request_id && ((id ^ request.request_id) & ~script->fingerprint) == 0;
  };
  const auto* session = committed.sessions().find(request.session);
  return conflicts(pending.newest_request(request.session)) ||
         (session && session->requests &&
          std::ranges::any_of(session->requests->all(), conflicts, &remembered_request::id));
}

}  // namespace

void preparer::lead(std::uint32_t epoch, std::string secret, bool ensemble) {
  TROUPE_CHECK(epoch > committed_.applied().epoch(), "a new leader has a higher epoch");
  overlay_.clear();
  budget_.clear();
  room_.clear();
  level_.clear();
  retries_.clear();
  owners_.begin(ensemble);
  reverts_.clear();
  epoch_ = epoch;
  last_ = zxid::of(epoch, 0);
  last_proposed_ = committed_.applied();
  session_end_step_ = {};
  secret_ = committed_.secret().empty() ? std::move(secret) : std::string{};
}

void preparer::stop() {
  overlay_.clear();
  budget_.clear();
  room_.clear();
  level_.clear();
  retries_.clear();
  owners_.begin(false);
  reverts_.clear();
  epoch_ = 0;
}

bool preparer::exhausted() const noexcept {
  return leading() && last_.counter() == std::numeric_limits<std::uint32_t>::max();
}

void preparer::applied(zxid at) {
  if (!leading()) return;
  overlay_.applied(at);
  budget_.applied(at);
  retries_.applied(at);
}

void preparer::recycle(txn&& applied) {
  if (applied.changes.capacity() > max_spare_capacity || spare_changes_.size() == max_spare_lists)
    return;
  applied.changes.clear();
  spare_changes_.push_back(std::move(applied.changes));
}

std::variant<txn, verdict> preparer::prepare(write_request request, wall_time now) {
  TROUPE_CHECK(leading(), "only a leader prepares transactions");
  lingers_ = false;
  const auto kind = kind_of(request.op);
  const auto* what = std::get_if<decide_op>(&request.op);
  if (request.required_session && !overlay_.is_open(request.required_session))
    return refuse(request, error_code::session_expired, 0, kind);
  if (!what && owners_.watches() && has_moved(request))
    return refuse(request, error_code::session_moved, 0, kind);
  if (const auto* sync = std::get_if<sync_op>(&request.op))
    return verdict{request.origin,
                   request.session,
                   last_proposed_,
                   {write_result{error_code::ok, sync->path, {}}},
                   kind};
  if (is_empty(request.op)) return prepare_empty(request, now);
  if (exhausted()) return refuse(request, error_code::not_read_only, 0, kind);
  if (what) return decide(request, *what->what, now);
  if (request.request_id != 0 && reuses_number(request, committed_, overlay_))
    return refuse(request, error_code::key_reused, 0, kind);
  if (request.request_id != 0 && is_repeated(request))
    return verdict{request.origin, request.session, last_proposed_, {}, kind, request.request_id};
  if (deadline_.overran_before(request.origin))
    return refuse(request, refuse_too_slow(request), 0, kind);
  if (const auto* set = std::get_if<set_data_op>(&request.op);
      set && is_member_request(set->path, set->version))
    return prepare_members(request, now);
  if (auto* script = std::get_if<script_op>(&request.op))
    return prepare_script(request, *script, now);
  if (auto* revert = std::get_if<revert_op>(&request.op))
    return prepare_revert(request, *revert, now);
  if (const auto* access = std::get_if<access_op>(&request.op))
    return prepare_access(request, *access, now);

  auto decided = begin(request, kind, now);
  const auto before = decided.changes.size();
  auto& op = request.op;
  auto error = prepare_op(request, decided, op);
  if (error != error_code::ok) {
    if (error == error_code::limit_exceeded) error = refuse_too_long(request);
    overlay_.drop();
    // Native clients expect a timeout in the first result.
    const bool of_all = error == error_code::operation_timeout;
    return refuse(request, error, of_all ? 0 : decided.changes.size() - before, kind);
  }
  // A session must be able to end, although guards may leave nodes in its place.
  if (is_remembered(op))
    if (const auto over = find_excess(request, kind_of_writer(op, overlay_.growth())))
      return refuse_for_size(request, kind, *over);
  if (decided.request_id != 0 && is_remembered(op))
    decided.changes.emplace_back(change::answered{{}, true});
  finish(decided);
  return decided;
}

txn preparer::begin(const write_request& request, txn_kind kind, wall_time now) {
  overlay_.begin(last_.next(), now);
  txn decided;
  if (!spare_changes_.empty()) {
    decided.changes = std::move(spare_changes_.back());
    spare_changes_.pop_back();
  }
  decided.session = request.session;
  decided.origin = request.origin;
  decided.request_id = request.session ? request.request_id : 0;
  decided.kind = kind;
  decided.user = user_of(request);
  if (!secret_.empty()) decided.changes.emplace_back(change::set_secret{secret_});
  return decided;
}

/// Also if it is not remembered: it may have been done and forgotten. And what was refused must not
/// be done behind a later write of its session, whose first answer would then be untrue.
bool preparer::is_repeated(const write_request& request) const {
  return overlay_.is_open(request.session) &&
         request.request_id <= overlay_.newest_request(request.session);
}

/// A leader that has not heard yet where the session is knows from the history where it was.
bool preparer::is_left_behind(const write_request& request, const last_write& newest) noexcept {
  const bool elsewhere = newest.server != server_id{} && newest.server != request.origin.server;
  return elsewhere && request.since != zxid{} && request.since < newest.at;
}

/// What the servers themselves ask for has no way back, and no owner. The end of a session is not
/// compared either, as in ZooKeeper: it is the last of it, whoever asks.
bool preparer::has_moved(const write_request& request) {
  if (request.origin.server == server_id{} || !overlay_.is_open(request.session)) return false;
  if (std::holds_alternative<close_session_op>(request.op)) return false;
  const auto* known = committed_.sessions().find(request.session);
  const auto* owner = owners_.find(request.session);
  // Also through the owner's server, if the client was there, went elsewhere, wrote, and came back.
  // But what was on its way when the client came says nothing about where that is.
  if (known && is_left_behind(request, known->newest) &&
      (!owner || request.since <= owner->was_away))
    return true;
  if (owner) return owner->server != request.origin.server;
  owners_.own(request.session, request.origin.server, last_);
  return false;
}

namespace {

error_code never_here(std::string_view why) {
  TROUPE_CHECK(false, why);
  return error_code::system_error;
}

}  // namespace

preparer::outcome preparer::prepare_op(const write_request& request, txn& into, write_op& op) {
  const auto in = context_of(request);
  return std::visit(
      overloaded{
          [&](multi_op& multi) { return prepare_multi(request, into, multi); },
          [&](create_session_op& create) {
            if (!request.session) return error_code::bad_arguments;
            const bool is_new = request.origin.server != server_id{};
            if (!is_new && !overlay_.is_open(request.session)) return error_code::session_expired;
            if (is_new) owners_.own(request.session, request.origin.server, last_);
            overlay_.open(request.session);
            into.changes.emplace_back(change::create_session{request.session, create.timeout});
            return error_code::ok;
          },
          [&](close_session_op& close) {
            return close_session(request.session, close.cause, into);
          },
          [](sync_op&) { return never_here("a sync request is never prepared as a change"); },
          [](script_op&) { return never_here("scripts are prepared by prepare_script"); },
          [](decide_op&) { return never_here("decisions are made by decide"); },
          [](revert_op&) { return never_here("reverts are prepared by prepare_revert"); },
          [](access_op&) { return never_here("the policy is changed by prepare_access"); },
          [&](auto& single) { return check_and_draft(in, single, into.changes); }},
      op);
}

preparer::outcome preparer::prepare_multi(const write_request& request, txn& into, multi_op& op) {
  const auto in = context_of(request);
  for (auto& item : op.items) {
    // A short multi may follow a slow write in its batch, and must not suffer for that.
    if (into.changes.size() >= uninterrupted_operations && deadline_.expired())
      return refuse_too_slow(request);
    const auto error =
        std::visit([&](auto& single) { return check_and_draft(in, single, into.changes); }, item);
    if (error != error_code::ok) return error;
  }
  return error_code::ok;
}

std::variant<txn, verdict> preparer::prepare_revert(const write_request& request, revert_op& revert,
                                                    wall_time now) {
  const auto answer = [&](write_result result) {
    // Batches that the client has sent already must not run after a refused one.
    if (result.error != error_code::ok) reverts_.forget(request.session);
    return verdict{
        request.origin, request.session, last_proposed_, {std::move(result)}, txn_kind::multi};
  };
  const auto in = context_of(request);
  if (auto refusal = check_revert(in, revert)) return answer(*std::move(refusal));
  if (revert.steps.empty())
    return answer({reverts_.track(request.session, revert, last_proposed_), {}, {}});
  if (auto refusal = reverts_.check(request.session, revert)) return answer(*std::move(refusal));

  auto decided = begin(request, txn_kind::multi, now);
  const auto before = decided.changes.size();
  auto result = draft_revert(in, revert, decided.changes);
  if (result.error != error_code::ok || decided.changes.size() == before) {
    overlay_.drop();
    return answer(std::move(result));
  }
  if (const auto over = find_excess(request, size_budget::writer::client)) {
    reverts_.forget(request.session);
    return refuse_for_size(request, txn_kind::multi, *over);
  }
  decided.changes.emplace_back(
      change::answered{{change::answered::result{}}, decided.request_id != 0});
  finish(decided);
  return decided;
}

/// A full tree must not keep an operator from revoking a user, so the size is not checked.
std::variant<txn, verdict> preparer::prepare_access(const write_request& request,
                                                    const access_op& op, wall_time now) {
  auto decided = begin(request, txn_kind::multi, now);
  const auto before = decided.changes.size();
  auto result = draft_access(context_of(request), op, level_.status().level, decided.changes);
  if (result.error != error_code::ok || decided.changes.size() == before) {
    overlay_.drop();
    return verdict{
        request.origin, request.session, last_proposed_, {std::move(result)}, txn_kind::multi};
  }
  overlay_.change_access(decided.changes);
  decided.changes.emplace_back(
      change::answered{{change::answered::result{}}, decided.request_id != 0});
  finish(decided);
  return decided;
}

std::optional<txn> preparer::start_access_control(wall_time now) {
  if (!options_.initial_access_control || overlay_.look(access_path).exists) return std::nullopt;
  const write_request unasked{};
  auto decided = begin(unasked, txn_kind::multi, now);
  draft_initial_policy(context_of(unasked), decided.changes);
  overlay_.change_access(decided.changes);
  decided.changes.emplace_back(change::answered{{change::answered::result{}}, false});
  finish(decided);
  return decided;
}

std::optional<txn> preparer::record_level(wall_time now) {
  if (!level_.has_unrecorded_change() || !secret_.empty() || exhausted()) return std::nullopt;
  auto decided = begin({}, txn_kind::multi, now);
  decided.changes.emplace_back(change::checked{"/"});
  finish(decided);
  return decided;
}

std::optional<txn> preparer::record_time(wall_time now, milliseconds step) {
  TROUPE_CHECK(leading(), "only a leader records the time");
  if (!records_time() || !secret_.empty() || exhausted()) return std::nullopt;
  auto decided = begin({}, txn_kind::multi, now);
  decided.changes.emplace_back(change::checked{"/"});
  decided.clock_step = step;
  if (step != milliseconds{0}) overlay_.step_clock(step);
  finish(decided);
  return decided;
}

/// ZooKeeper's clients know no error for this, so the log says what they are not told.
preparer::outcome preparer::refuse_too_long(const write_request& request) {
  guards_.complain({complaint::kind::too_long,
                    {},
                    "the transaction, or the one that would delete all ephemeral znodes of this "
                    "session, is too large to replicate",
                    request.session,
                    {}});
  return error_code::quota_exceeded;
}

preparer::outcome preparer::refuse_too_slow(const write_request& request) {
  guards_.complain({complaint::kind::too_slow, {}, {}, request.session, {}});
  return error_code::operation_timeout;
}

std::optional<size_budget::excess> preparer::find_excess(const write_request& request,
                                                         size_budget::writer who) {
  auto over = budget_.check(overlay_.growth(), who);
  if (!over) return over;
  const auto what = over->mount.empty() ? complaint::kind::tree_full : complaint::kind::mount_full;
  guards_.complain({what, {}, over->message(), request.session, over->mount});
  return over;
}

/// Every ZooKeeper client knows NOTREADONLY. Older ones end their session at QUOTAEXCEEDED.
verdict preparer::refuse_for_size(const write_request& request, txn_kind kind,
                                  const size_budget::excess& over) {
  overlay_.drop();
  auto refusal = refuse(request, error_code::not_read_only, 0, kind);
  refusal.results.front().number = static_cast<std::int64_t>(over.limit);
  refusal.results.front().path = over.mount;
  return refusal;
}

verdict preparer::refuse(const write_request& request, outcome error, std::size_t failed_at,
                         txn_kind kind) const {
  verdict refusal{request.origin, request.session, last_proposed_, {}, kind};
  refusal.results.resize(results_of(request.op));
  for (std::size_t i = 0; i < refusal.results.size(); ++i) {
    // Operations before the one that failed were fine, and are rolled back; those after it were
    // never looked at.
    refusal.results[i].error = i < failed_at    ? error_code::ok
                               : i == failed_at ? error
                                                : error_code::runtime_inconsistency;
  }
  const bool has_reason = error == error_code::no_auth || error == error_code::quota_exceeded;
  if (has_reason && failed_at < refusal.results.size())
    refusal.results[failed_at].path = overlay_.denial();
  return refusal;
}

void preparer::finish(txn& decided) {
  last_ = overlay_.draft_at();
  last_proposed_ = last_;
  decided.zxid = last_;
  decided.time = overlay_.draft_time();
  decided.needs_admin = overlay_.needs_admin();
  if (!decided.changes.empty())
    if (const auto* told = std::get_if<change::answered>(&decided.changes.back());
        told && told->remembered)
      overlay_.remember(decided.session, decided.request_id);
  budget_.proposed(last_, overlay_.growth());
  level_.proposed(decided);
  retries_.proposed(decided);
  if (!reverts_.empty()) reverts_.observe(decided, overlay_);
  overlay_.merge();
  secret_.clear();
}

std::optional<txn> preparer::complete_import(wall_time now) {
  TROUPE_CHECK(leading(), "only a leader sets the key for session passwords");
  if (secret_.empty() || committed_.applied() == zxid{}) return std::nullopt;
  auto decided = begin({}, txn_kind::reap, now);
  finish(decided);
  return decided;
}

std::optional<txn> preparer::reap(const std::string& path, wall_time now) {
  TROUPE_CHECK(leading(), "only a leader deletes empty containers and expired TTL znodes");
  auto node = overlay_.look(path);
  const bool goes = node.exists && node.num_children == 0 &&
                    (node.kind == node_kind::container || node.kind == node_kind::ttl);
  if (!goes || exhausted()) return std::nullopt;
  // The recipe would create its mount again without the ACL, and so open it to every client.
  if (guards_.is_mount(path) && (allowed_to_anyone(*node.acl) & permission_all) != permission_all)
    return std::nullopt;
  auto decided = begin({}, txn_kind::reap, now);
  draft_deletion(overlay_, path, std::move(node));
  decided.changes.emplace_back(change::delete_node{path});
  finish(decided);
  return decided;
}

}  // namespace troupe::tree
