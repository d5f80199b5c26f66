#include "core/election.hpp"

#include <algorithm>

#include "core/access.hpp"
#include "core/unused_containers.hpp"

namespace locks {

namespace {

std::tuple<std::int32_t, bool, std::string> place_of(const claim_name& parsed,
                                                     std::string_view name) {
  return {parsed.sequence, parsed.kind == claim_kind::read, std::string{name}};
}

}  // namespace

answer_or_refusal<election_look> look_at_election(troupe::decision_tree& tree,
                                                  const mount_rules& rules, const std::string& path,
                                                  bool with_claims) {
  const auto queue = read_beside_unused_containers(tree, rules.how, path);
  if (!queue) return queue.error();
  election_look seen;
  seen.is_public = is_public(tree, path);
  seen.floor = floor_of(tree, path);
  if (seen.floor && seen.floor->is_above_all())
    seen.leaders_place = std::exchange(seen.floor, std::nullopt)->place;
  const auto& all = queue.value().all();
  if (with_claims)
    for (const auto& one : all)
      if (const auto node = tree.node(below(path, one.name)))
        seen.claims.push_back({one.name, node->stat.czxid});
  const auto state = who_holds(tree, path, queue.value());
  for (const auto& one : state.holders) {
    if (one.name != all.front().name || is_ghost_claim(rules.how, one.name)) continue;
    const auto node = tree.node(below(path, one.name));
    seen.leader =
        term{one.token, one.name, one.session, std::string{node->data.view()}, node->stat.version};
    seen.leader->is_public = seen.is_public && is_public(tree, below(path, one.name));
  }
  return seen;
}

void election::changed(std::string_view name, change_kind what, troupe::zxid at) {
  const auto parsed = parse_claim(how_, name);
  // What is no claim is refused by the look.
  if (!parsed) {
    look_again_ = true;
    return;
  }
  change one{place_of(*parsed, name), what, at};
  const bool quiet = loaded_ && pending_.empty();
  const bool first = !claims_.empty() && claims_.begin()->first == one.where;
  if (what == change_kind::data) {
    look_again_ = look_again_ || first || !quiet;
    return;
  }
  // Those behind the leader come and go without a look.
  if (quiet && !first && !claims_.empty() && claims_.begin()->first < one.where) return apply(one);
  pending_.push_back(std::move(one));
  look_again_ = true;
}

void election::looked(const election_look& what, troupe::zxid as_of) {
  is_public_ = what.is_public;
  leaders_place_ = what.leaders_place;  // nobody who led before it was noted had a later one
  if (!loaded_) {
    load(what, as_of);
  } else {
    const auto later = std::stable_partition(pending_.begin(), pending_.end(),
                                             [&](const change& one) { return one.at <= as_of; });
    for (auto one = pending_.begin(); one != later; ++one) {
      apply(*one);
      if (std::next(one) == later || std::next(one)->at != one->at) end_of_transaction();
    }
    pending_.erase(pending_.begin(), later);
    floor_ = what.floor;
  }
  look_again_ = !pending_.empty();
  if (!what.leader) return;
  if (what.leader->token > newest_) begin(*what.leader);
  if (!terms_.empty() && terms_.back().token == what.leader->token) terms_.back() = *what.leader;
}

void election::load(const election_look& what, troupe::zxid as_of) {
  loaded_ = true;
  for (const auto& one : what.claims)
    if (const auto parsed = parse_claim(how_, one.name))
      claims_[place_of(*parsed, one.name)] = one.token;
  floor_ = what.floor;
  std::erase_if(pending_, [&](const change& one) { return one.at <= as_of; });
  if (what.leader)
    complete_from_ = what.leader->token;
  else
    complete_from_ = floor_ && !claims_.empty() ? floor_->token : as_of;
  if (!what.leader) newest_ = complete_from_;
  if (what.leader || floor_) return;
  // Nobody leads though there are claims: a ghost is first, and the next term has an older token.
  const auto next = std::find_if(claims_.begin(), claims_.end(), [this](const auto& one) {
    return !is_ghost_claim(how_, std::get<2>(one.first)) && !is_candidate(one.first);
  });
  if (next == claims_.end()) return;
  complete_from_ = next->second;
  newest_ = {next->second.value - 1};
}

void election::apply(const change& one) {
  if (one.what == change_kind::deleted) {
    claims_.erase(one.where);
    gone_ = one;
    return;
  }
  // What is deleted and made under one name by one transaction was made anew: see token_floor.hpp.
  if (gone_ && gone_->at == one.at && gone_->where == one.where)
    floor_ = token_floor{one.at, std::get<0>(one.where)};
  claims_[one.where] = one.at;
}

/// Whoever waits in an election with priorities leads only when its claim was made anew, in the
/// leader's place. Clients of other makes get their turn.
bool election::is_candidate(const place& where) const {
  if (!leaders_place_ || std::get<0>(where) <= *leaders_place_) return false;
  return is_native(parse_claim(how_, std::get<2>(where))->id);
}

/// Only now it is known who is first.
void election::end_of_transaction() {
  if (claims_.empty()) return;
  const auto& [where, token] = *claims_.begin();
  if (is_ghost_claim(how_, std::get<2>(where)) || is_candidate(where)) return;
  const bool stale = floor_ && std::get<0>(where) > floor_->place && token < floor_->token;
  if (stale || token <= newest_) return;
  begin({token, std::get<2>(where), {}, {}, -1, is_public_});
}

void election::begin(term what) {
  newest_ = what.token;
  ++begun_;
  forget_contents();
  terms_.push_back(std::move(what));
  if (terms_.size() <= most_terms) return;
  complete_from_ = terms_.front().token;
  terms_.pop_front();
}

void election::forget_contents() {
  std::size_t bytes = 0;
  for (auto one = terms_.rbegin(); one != terms_.rend(); ++one) {
    bytes += one->data.size();
    if (bytes <= most_content || one->data.empty()) continue;
    std::string{}.swap(one->data);  // clearing it would keep the memory
    one->session = {};
    one->version = -1;
  }
}

bool election::lasts(const term& one) const {
  return !claims_.empty() && std::get<2>(claims_.begin()->first) == one.node &&
         claims_.begin()->second == one.token;
}

std::optional<election::news> election::next(troupe::zxid after, std::int32_t version) const {
  if (!loaded_ || terms_.empty()) return std::nullopt;
  const auto& newest = terms_.back();
  if (after.value == 0) {
    if (!lasts(newest)) return std::nullopt;
    return news{newest, false};
  }
  if (newest.token == after) {
    if (!lasts(newest) || newest.version <= version) return std::nullopt;
    return news{newest, false};
  }
  const auto found = std::find_if(terms_.begin(), terms_.end(),
                                  [&](const term& one) { return one.token > after; });
  if (found == terms_.end()) return std::nullopt;
  return news{*found, after < complete_from_};
}

}  // namespace locks
