#include "core/observers.hpp"

#include <algorithm>

#include <troupe/base/znode_path.hpp>

namespace locks {

void observers::observe(call_number call, observe_ask ask) {
  if (auto wrong = check_path(rules_, ask.path))
    return effects_.answers.push_back({call, ask.path, *std::move(wrong)});
  if (!elections_.contains(ask.path)) make_room();
  auto& entry = *elections_.try_emplace(ask.path, rules_.how).first;
  auto& one = entry.second;
  one.asked_at = ++asked_;
  one.begun_by_then = one.terms.begun();
  paths_[call] = ask.path;
  one.calls.emplace(call, std::move(ask));
  if (one.terms.wants_look()) return look(entry);
  tell(entry);
}

void observers::time_out(call_number call) {
  end(call, {refusal_kind::timed_out,
             "the wait timed out without a new leader or value; call again to keep waiting"});
}

void observers::cancel(call_number call) {
  end(call, {refusal_kind::cancelled, "the caller cancelled the wait"});
}

void observers::forget(call_number call) {
  const auto path = paths_.extract(call);
  if (!path.empty()) elections_.at(path.mapped()).calls.erase(call);
}

void observers::end(call_number call, refusal why) {
  const auto path = paths_.extract(call);
  if (path.empty()) return;
  elections_.at(path.mapped()).calls.erase(call);
  effects_.answers.push_back({call, path.mapped(), std::move(why)});
}

void observers::changed(const std::string& path, election::change_kind what, troupe::zxid at) {
  const auto found = elections_.find(std::string{troupe::parent_path(path)});
  if (found == elections_.end()) return;
  auto& one = found->second;
  one.terms.changed(troupe::base_name(path), what, at);
  if (!one.terms.wants_look()) return;
  // Whoever comes back after so many terms has missed some.
  const auto since = one.terms.begun() - one.begun_by_then;
  if (one.calls.empty() && !one.looking && since >= election::most_terms)
    return void(elections_.erase(found));
  look(*found);
}

void observers::looked(const std::string& path, const answer_or_refusal<election_look>& what,
                       troupe::zxid as_of) {
  if (!what) return failed(path, what.error());
  const auto found = elections_.find(path);
  if (found == elections_.end()) return;
  found->second.looking = false;
  found->second.terms.looked(what.value(), as_of);
  tell(*found);
  if (found->second.terms.wants_look()) look(*found);
}

/// What was not seen is not known any more.
void observers::failed(const std::string& path, const refusal& why) {
  const auto found = elections_.extract(path);
  if (found.empty()) return;
  for (const auto& [call, ask] : found.mapped().calls) {
    paths_.erase(call);
    effects_.answers.push_back({call, path, why});
  }
}

void observers::clear() {
  elections_.clear();
  paths_.clear();
  effects_ = {};
}

void observers::look(elections_by_path::value_type& entry) {
  if (std::exchange(entry.second.looking, true)) return;
  effects_.decisions.push_back({entry.first, !entry.second.terms.is_loaded()});
}

void observers::tell(elections_by_path::value_type& entry) {
  auto& calls = entry.second.calls;
  for (auto one = calls.begin(); one != calls.end();) {
    const auto& [call, ask] = *one;
    auto news = entry.second.terms.next(ask.after, ask.version);
    if (!news && ask.wait) {
      ++one;
      continue;
    }
    paths_.erase(call);
    if (news)
      effects_.answers.push_back({call, entry.first, *std::move(news)});
    else
      effects_.answers.push_back(
          {call, entry.first,
           refusal{refusal_kind::timed_out,
                   "the election has no new leader or value; set a timeout to wait for one"}});
    one = calls.erase(one);
  }
}

/// The one for which nobody has asked for the longest time goes.
void observers::make_room() {
  if (elections_.size() <= most_idle) return;
  const auto idle = [](const auto& entry) { return entry.second.calls.empty(); };
  const auto count = std::count_if(elections_.begin(), elections_.end(), idle);
  if (static_cast<std::size_t>(count) <= most_idle) return;
  auto oldest = elections_.end();
  for (auto one = elections_.begin(); one != elections_.end(); ++one)
    if (idle(*one) && !one->second.looking &&
        (oldest == elections_.end() || one->second.asked_at < oldest->second.asked_at))
      oldest = one;
  if (oldest != elections_.end()) elections_.erase(oldest);
}

}  // namespace locks
