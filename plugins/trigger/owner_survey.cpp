#include "owner_survey.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <troupe/base/znode_path.hpp>

#include "announcements.hpp"
#include "ownership.hpp"

namespace triggers {
namespace {

constexpr std::size_t survey_page_size = 50;

struct survey_page {
  std::vector<rule> rules;
  std::string next;  ///< `SCHEDULER_MOUNT/LAST_JOB`, or nothing after the last page.
};

/// The first page has the ordinary rules, and the others have the schedulers' failure actions.
survey_page read_survey_page(sdk::txn& txn, const settings& options, const std::string& position) {
  const auto mounts = announcing_schedulers(txn, options);
  survey_page page;
  const auto slash = position.rfind('/');
  const auto mount = position.substr(0, slash);
  if (position.empty()) {
    page.rules = all_rules(txn);
  } else if (mounts.contains(mount)) {
    const auto jobs =
        txn.children(failure_actions(mount), survey_page_size, position.substr(slash + 1));
    for (const auto& job : jobs)
      if (auto found = read_failure_action(txn, mount, job))
        page.rules.push_back(*std::move(found));
    if (jobs.size() == survey_page_size) page.next = mount + '/' + jobs.back();
  }
  const auto later = mounts.upper_bound(mount);
  if (page.next.empty() && later != mounts.end()) page.next = *later + '/';
  return page;
}

void list_token_rules(sdk::txn& txn, const settings& options,
                      api::Triggers::RulesOfTokenParams::Reader params,
                      api::Triggers::RulesOfTokenResults::Builder results) {
  txn.require(txn.mount(), troupe::permission_read);
  // A position names a job of any team.
  txn.require_grant(sdk::znode{"/"}, troupe::grant_read);
  auto page = read_survey_page(txn, options, params.getAfter());
  const troupe::identity token{std::string{troupe::token_scheme}, params.getToken()};
  std::erase_if(page.rules,
                [&](const rule& listed) { return std::ranges::count(listed.owner, token) == 0; });
  auto names = results.initRules(static_cast<unsigned>(page.rules.size()));
  for (unsigned i = 0; i < names.size(); ++i)
    names.set(i, page.rules[i].name);
  results.setNext(page.next);
}

std::string patrol_owners(sdk::txn& txn, const settings& options, const std::string& position) {
  auto page = read_survey_page(txn, options, position);
  for (const auto& checked : page.rules) {
    begin_delegation(txn, checked);
    if (!checked.announces || txn.find(rule_record(txn, checked.name)) ||
        owner_objection(txn, options, checked).empty() || !txn.has_room(0))
      continue;
    txn.ensure(txn.mount() / checked.name);
    save_rule(txn, checked);
  }
  return std::move(page.next);
}

}  // namespace

void survey_owners(sdk::recipe& recipe, const shared_settings& options) {
  recipe.serve(&api::Triggers::Client::rulesOfTokenRequest, options, list_token_rules);
  recipe.patrol(std::chrono::seconds{5}, [options](sdk::txn& txn, const std::string& position) {
    return patrol_owners(txn, *options, position);
  });
}

}  // namespace triggers
