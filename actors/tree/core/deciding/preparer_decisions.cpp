// Decisions and scripts in the prepare stage.
#include <algorithm>
#include <exception>
#include <string>
#include <utility>
#include <vector>

#include "actors/tree/core/deciding/decision_run.hpp"
#include "actors/tree/core/deciding/preparer.hpp"
#include "actors/tree/core/deciding/script_run.hpp"

namespace troupe::tree {
namespace {

constexpr std::size_t most_budgets_in_vain = 3;

retry_key key_of_script(const write_request& request, std::uint64_t id) {
  return make_retry_key(request.session ? retry_scope::session : retry_scope::caller,
                        request.session, request.who, id);
}

}  // namespace

std::variant<txn, verdict> preparer::decide(const write_request& request, const decision& what,
                                            wall_time now) {
  auto decided = begin(request, txn_kind::multi, now);
  // Whose session this is for says nothing about where that session's client is.
  decided.session = {};
  decided.request_id = 0;
  const auto before = decided.changes.size();
  const auto error = request.session && !overlay_.is_open(request.session)
                         ? error_code::session_expired
                         : run(request, what, decided);
  if (error == error_code::ok && decided.changes.size() > before) {
    finish(decided);
    return decided;
  }
  overlay_.drop();
  lingers_ = false;
  return verdict{
      request.origin, {}, last_proposed_, {write_result{error, {}, {}}}, txn_kind::multi};
}

preparer::outcome preparer::run(const write_request& request, const decision& what, txn& into) {
  const decision_services services{guards_, budget_, retries_, level_, room_, what};
  decision_run view{committed_, options_, overlay_, into.changes, &services};
  (void)retries_.take_draft();  // A decision that was refused may have left one.
  // A postponed run ends as one that has changed nothing, whatever it has thrown or returned.
  const auto take_back = [&into, before = std::ssize(into.changes)] {
    into.changes.erase(into.changes.begin() + before, into.changes.end());
    return error_code::ok;
  };
  const auto failed = [&](error_code error, const char* why, const char* client_advice = "") {
    if (view.is_postponed()) return take_back();
    guards_.complain(
        {complaint::kind::decision_failed, std::string{what.name()}, why, request.session, {}});
    replies_.keep(request.origin, error, blob{std::string_view{std::string{why} + client_advice}});
    return error;
  };
  try {
    auto reply = what.decide(view);
    if (view.exceeded())
      return failed(error_code::limit_exceeded,
                    "the recipe's handler continued after it had exceeded its budget of accesses "
                    "or bytes; change the handler so that it does not catch decision_over_budget");
    if (const auto over = overlay_.growth().exceeded_quota(view.respects_quotas()))
      throw over->refusal(committed_, view.caller(), view.now());
    using enum size_budget::writer;
    if (const auto over = find_excess(request, view.spares_reserve() ? client : recipe))
      throw decision_refused{error_code::not_read_only, over->message(),
                             {over->mount, over->limit}};
    if (auto record = retries_.take_draft()) {
      if (!has_retry_room(record->key, record->has_effect && view.spares_reserve())) {
        // Without its record, the answer to a repetition says nothing about earlier attempts.
        throw decision_refused{record->has_effect ? error_code::throttled
                                                  : error_code::operation_timeout,
                               "the records kept for retries have reached max_retry_bytes of "
                               "tree.znode; retry later"};
      }
      // The answer to a decision is the result of its first change.
      if (results_of(into) == 0) into.changes.emplace_back(change::checked{"/"});
      into.changes.emplace_back(change::answered{{}, false, std::move(record)});
    }
    replies_.keep(request.origin, error_code::ok, std::move(reply));
    lingers_ = view.lingers();
    return error_code::ok;
  } catch (const decision_refused& refusal) {
    if (view.is_postponed()) return take_back();
    const auto error =
        refusal.error() == error_code::ok ? error_code::decision_failed : refusal.error();
    replies_.keep(request.origin, error, blob{std::string_view{refusal.what()}});
    what.refused(refusal.about());
    return error;
  } catch (const decision_over_budget& e) {
    if (!view.is_postponed()) what.refused(e.about());
    return failed(error_code::limit_exceeded, e.what());
  } catch (const std::exception& e) {
    return failed(error_code::decision_failed, e.what(),
                  "; report this failure to the recipe's author");
  } catch (...) {
    return failed(error_code::decision_failed,
                  "the recipe's handler threw an object that is not a std::exception; change the "
                  "handler so that it throws only types derived from std::exception");
  }
}

bool preparer::has_retry_room(const retry_key& key, bool is_new_work) {
  using enum retry_store::urgency;
  const auto need = is_new_work ? new_work : overlay_.growth().deletes ? finishing : ordinary;
  if (committed_.retries().admits(key, need)) return true;
  const session_id session{key.scope == retry_scope::session ? key.account : 0};
  guards_.complain({complaint::kind::retries_full, {}, {}, session, {}});
  return false;
}

std::optional<verdict> preparer::check_key(const write_request& request, const retry_key& key,
                                           std::uint64_t fingerprint, bool& is_spent) {
  constexpr auto kind = txn_kind::multi;
  try {
    if (const auto first = retries_.find(key)) {
      is_spent = first->is_evicted;
      if (is_spent) return std::nullopt;
      if (first->fingerprint != fingerprint)
        return refuse(request, error_code::key_reused, 0, kind);
      return verdict{request.origin, request.session, last_proposed_, {}, kind, key.id};
    }
  } catch (const decision_refused& evicted) {
    auto refusal = refuse(request, evicted.error(), 0, kind);
    refusal.results.front().number = 1;  // The result is gone, so no further retry can help.
    return refusal;
  }
  return std::nullopt;
}

std::variant<txn, verdict> preparer::record_no_effect(const write_request& request, verdict answer,
                                                      txn decided,
                                                      std::vector<change::answered::result> told,
                                                      wall_time now) {
  const auto& script = std::get<script_op>(request.op);
  const auto id = script.key != 0 ? script.key : decided.request_id;
  const auto failed = std::ranges::find_if(
      answer.results, [](const write_result& result) { return result.error != error_code::ok; });
  const bool is_refused = failed != answer.results.end();
  // Only a full tree or mount refuses a script with `not_read_only`.
  const bool is_final =
      !is_refused || is_final_refusal(failed->error) || failed->error == error_code::not_read_only;
  if (id == 0 || !is_final || level_.status().level < feature_level::v0_9 ||
      (request.session && !overlay_.is_open(request.session)))
    return answer;

  auto recording = begin(request, txn_kind::multi, now);
  retry_record record{
      .key = key_of_script(request, id), .fingerprint = script.fingerprint, .has_effect = false};
  if (!has_retry_room(record.key, false)) {
    overlay_.drop();
    return refuse(request, error_code::operation_timeout, 0, txn_kind::multi);
  }
  if (is_refused) {
    record.reply = blob{std::string_view{failed->path}};
    told.clear();
    for (const auto& result : answer.results)
      told.push_back({-1, result.number, result.error});
  } else {
    recording.changes = std::move(decided.changes);  // The results refer to these checks.
  }
  retries_.add(std::move(record));
  recording.changes.emplace_back(change::checked{"/"});
  recording.changes.emplace_back(
      change::answered{std::move(told), recording.request_id != 0, retries_.take_draft()});
  finish(recording);
  return recording;
}

std::variant<txn, verdict> preparer::prepare_script(const write_request& request, script_op& script,
                                                    wall_time now) {
  retry_key key;
  bool is_spent = false;
  if (script.key != 0) {
    key = key_of_script(request, script.key);
    if (auto answer = check_key(request, key, script.fingerprint, is_spent))
      return *std::move(answer);
  }
  auto decided = begin(request, txn_kind::multi, now);
  const auto in = context_of(request);
  // A few bytes have a whole subtree gathered, and a refusal leaves it there for the next ones. So
  // that a batch of such does not hold up the leader, the requests of one moment share a bound.
  if (in_vain_.when != now) in_vain_ = {now, 0};
  const bool may_gather = in_vain_.accesses < most_budgets_in_vain * options_.decision_accesses;
  script_run run{in, decided.changes, may_gather};
  const auto error = run.run(script);
  if (error != error_code::ok) in_vain_.accesses += run.accesses();
  const auto without_effect = [&](verdict answer) -> std::variant<txn, verdict> {
    if (!script.is_repeated || is_spent) return answer;
    return record_no_effect(request, std::move(answer), std::move(decided), std::move(run.told()),
                            now);
  };
  if (error == error_code::ok && run.changes_something()) {
    if (is_spent) {
      overlay_.drop();
      return refuse(request, error_code::key_reused, 0, txn_kind::multi);
    }
    if (const auto over = find_excess(request, size_budget::writer::client))
      return without_effect(refuse_for_size(request, txn_kind::multi, *over));
    change::answered answer{std::move(run.told()), decided.request_id != 0};
    if (key.id != 0) {
      if (!has_retry_room(key, !overlay_.growth().deletes)) {
        overlay_.drop();
        auto refusal = refuse(request, error_code::throttled, 0, txn_kind::multi);
        refusal.results.front().number = static_cast<std::int64_t>(options_.max_retry_bytes);
        return refusal;
      }
      retries_.add({key, script.fingerprint});
      answer.retry = retries_.take_draft();
    }
    decided.changes.emplace_back(std::move(answer));
    finish(decided);
    return decided;
  }
  overlay_.drop();
  return without_effect(
      {request.origin, request.session, last_proposed_, std::move(run.results()), txn_kind::multi});
}

}  // namespace troupe::tree
