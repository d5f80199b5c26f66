#include "methods.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include <troupe/base/masked_url.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "capture.hpp"
#include "core/path_pattern.hpp"
#include "ownership.hpp"
#include "pacing.hpp"
#include "rule.hpp"

namespace triggers {
namespace {

using api::Triggers;
using sdk::view_of;
using troupe::error_code;

/// Events hold data that only the owner may be allowed to read.
void require_owner(sdk::txn& txn, const rule& of) {
  if (is_owner(txn, of)) return;
  sdk::txn::refuse(error_code::no_auth,
                   troupe::formatted("the rule {} was defined with other credentials or from "
                                     "another address; use those, or log in as an administrator",
                                     of.name));
}

constexpr const char* corrupt_rule = "its record is corrupt; delete the rule and define it again";

void require_no_record(sdk::txn& txn, const std::string& name) {
  if (!txn.find(rule_record(txn, name))) return;
  sdk::txn::refuse(error_code::marshalling_error,
                   troupe::formatted("the rule {}: {}", name, corrupt_rule));
}

rule open_rule(sdk::txn& txn, capnp::Text::Reader name, troupe::permission wanted) {
  auto found = find_rule(txn, view_of(name));
  txn.require(found ? governing_znode(txn, *found) : txn.mount() / name, wanted);
  if (found) return *std::move(found);
  require_no_record(txn, name);
  sdk::txn::refuse(
      error_code::no_node,
      troupe::formatted("there is no rule {}; `troupe trigger list` lists them", view_of(name)));
}

void check_definition(sdk::txn& txn, const settings& options, const rule& defined) {
  const auto pattern = path_pattern::parse(defined.path);
  if (!pattern) sdk::txn::refuse(error_code::bad_arguments, pattern.error().message);
  if (troupe::is_at_or_below(pattern->prefix(), txn.mount().path()) ||
      could_loop(options, defined.kind, pattern->prefix())) {
    sdk::txn::refuse(error_code::bad_arguments,
                     troupe::formatted("this rule could loop, because {} is in a mount that rules "
                                       "write to; choose a pattern outside that mount",
                                       pattern->prefix()));
  }
  if (!txn.policy().has_grant_below(txn.caller(), troupe::grant_read, pattern->prefix()))
    txn.require_grant(sdk::znode{pattern->prefix()}, troupe::grant_read);
  check_action(txn, options, defined);
}

/// A stored rule keeps its pattern, so `path_pattern::parse` cannot refuse these.
void check_new_pattern(sdk::txn& txn, std::string_view pattern) {
  if (pattern.size() > path_pattern::max_bytes || !has_brace_expansion(pattern) ||
      !txn.has_level(troupe::feature_level::v0_9))
    return;
  sdk::txn::refuse(error_code::bad_arguments,
                   "a path pattern has no alternatives in braces; define one rule for each "
                   "alternative, or write \\{ to match a brace in a znode's name");
}

void define_rule(sdk::txn& txn, const settings& options, Triggers::DefineParams::Reader params,
                 Triggers::DefineResults::Builder /*results*/) {
  const auto node = txn.mount() / params.getRule().getName();
  auto defined = find_rule(txn, node.name());
  txn.require_grant(node, troupe::grant_admin);
  txn.require(node, defined ? troupe::permission_write : troupe::permission_create);
  if (defined ? defined->announces : node.name().starts_with(announcement_prefix)) {
    sdk::txn::refuse(
        error_code::bad_arguments,
        troupe::formatted(
            "names that begin with {} belong to the scheduler's jobs; choose another name",
            announcement_prefix));
  }
  txn.require_trimmed_name(node);
  if (const auto path = view_of(params.getRule().getPath()); !defined || defined->path != path)
    check_new_pattern(txn, path);
  if (defined) {
    require_owner(txn, *defined);
    // The new definition also replaces the fields that only a later release knows.
    sdk::update_record<api::StoredRule>(txn, rule_record(txn, node.name()),
                                        [](auto record) { record.getStatus().initRule(); });
  } else {
    require_no_record(txn, node.name());
    sdk::require_share(txn, rule_limit(txn));
    txn.require_room();
    defined.emplace();
    defined->since = defined->pending_folder = defined->dead_folder = txn.id().value;
  }
  defined->take_definition(params.getRule());
  set_owner(txn, *defined, caller_of(txn));
  if (!defined->paused.empty() && defined->paused != paused_by_request &&
      !defined->paused.starts_with(paused_as_loop)) {
    defined->paused.clear();
    begin_catch_up(txn, *defined);
  }
  defined->retry_at_ms = 0;
  check_definition(txn, options, *defined);
  txn.ensure(node);
  save_rule(txn, *defined);
  begin_delegation(txn, *defined);
  txn.follow_tree(true);
}

void write_status(sdk::txn& txn, const settings& options, rule shown, api::Status::Builder status) {
  if (shown.kind == action::webhook) shown.target = troupe::masked_url(shown.target);
  if (is_posted(shown.kind) && !is_owner(txn, shown)) shown.last_error.clear();
  if (auto objection = owner_objection(txn, options, shown); !objection.empty()) {
    shown.paused = std::move(objection);
    if (!shown.announces)
      shown.paused += "; to become the rule's owner, an administrator can define it again";
  }
  const auto pending = txn.child_count(pending_events(txn, shown));
  if (pending > 0 && pacing_delay(txn, shown).count() > 0) {
    shown.last_error = troupe::formatted(
        "waiting for the next minute: the rule delivers its backlog at max_per_minute ({})",
        shown.max_per_minute);
  }
  shown.write_status(status);
  status.setOwner(owner_name(shown));
  status.setPending(static_cast<std::uint32_t>(pending));
  status.setDead(static_cast<std::uint32_t>(txn.child_count(dead_letters(txn, shown))));
}

void describe_rule(sdk::txn& txn, const settings& options, Triggers::DescribeParams::Reader params,
                   Triggers::DescribeResults::Builder results) {
  write_status(txn, options, open_rule(txn, params.getName(), troupe::permission_read),
               results.initStatus());
}

/// Appends a page of the announcing rules that the caller may see. Returns the cursor of the next
/// page, or nothing. The cursor is a listed name, so that it reveals no hidden job.
std::string list_announcing_rules(sdk::txn& txn, std::string after, std::vector<rule>& rules) {
  constexpr std::size_t chunk_size = 250;
  std::string last_listed, name_prefix, path_prefix;
  for (std::size_t scanned = 0; scanned < max_rule_znodes || last_listed.empty();
       scanned += chunk_size) {
    const auto names = txn.children(announcements_parent(txn), chunk_size, after);
    for (const auto& name : names) {
      // A scheduler's rules share both prefixes, so a job without a grant costs no further access.
      const auto job_start = name.rfind(':') + 1;
      if (name.substr(0, job_start) == name_prefix &&
          !txn.policy().grants(txn.caller(), troupe::grant_read,
                               path_prefix + name.substr(job_start)))
        continue;
      auto found = find_rule(txn, name);
      if (!found) continue;
      name_prefix = name.substr(0, job_start);
      path_prefix = found->path.substr(0, found->path.rfind('/') + 1);
      const auto job = governing_znode(txn, *found);
      if (!txn.may_list(job, job)) continue;
      last_listed = name;
      rules.push_back(*std::move(found));
    }
    if (names.size() < chunk_size) return {};
    after = names.back();
  }
  return last_listed;
}

void list_rules(sdk::txn& txn, const settings& options, Triggers::ListParams::Reader params,
                Triggers::ListResults::Builder results) {
  std::vector<rule> rules;
  const auto after = view_of(params.getAfter());
  for (const auto& name : txn.children(rules_parent(txn), max_rule_znodes, after)) {
    if (name.size() > sdk::znode::max_name_bytes || name == troupe::private_znodes::root_name ||
        !txn.may_list(txn.mount(), txn.mount() / name))
      continue;
    auto found = find_rule(txn, name);
    if (!found) {
      found.emplace().name = name;
      found->paused = corrupt_rule;
    }
    rules.push_back(*std::move(found));
  }
  if (const auto next = list_announcing_rules(txn, std::string{after}, rules); !next.empty()) {
    std::erase_if(rules, [&](const rule& listed) { return listed.name > next; });
    results.setNext(next);
  }
  std::ranges::sort(rules, {}, &rule::name);
  if (rules.empty()) txn.require_list(txn.mount(), after);
  auto all = results.initRules(static_cast<unsigned>(rules.size()));
  for (unsigned i = 0; i < all.size(); ++i)
    write_status(txn, options, rules[i], all[i]);
}

void pause_rule(sdk::txn& txn, Triggers::PauseParams::Reader params,
                Triggers::PauseResults::Builder /*results*/) {
  auto changed = open_rule(txn, params.getName(), troupe::permission_write);
  changed.paused = paused_by_request;
  save_rule(txn, changed);
}

void resume_rule(sdk::txn& txn, const settings& options, Triggers::ResumeParams::Reader params,
                 Triggers::ResumeResults::Builder /*results*/) {
  auto changed = open_rule(txn, params.getName(), troupe::permission_write);
  if (txn.caller() && txn.policy().is_revoked(changed.acting) && is_same_user(txn, changed))
    set_owner(txn, changed, caller_of(txn));
  begin_delegation(txn, changed);
  changed.paused.clear();
  changed.retry_at_ms = changed.minute_start_ms = 0;
  begin_catch_up(txn, changed);
  save_rule(txn, changed);
  if (changed.kind == action::receiver)
    txn.after_commit([signal = options.resumed, name = changed.target] { signal->send(name); });
}

/// Returns the event and the error.
std::pair<std::string, std::string> read_letter(sdk::txn& txn, const sdk::znode& letter) {
  const std::string text{txn.find(letter).value().data.view()};
  const auto line_end = text.find('\n');
  return {text.substr(0, line_end), text.substr(line_end + 1)};
}

void list_letters(sdk::txn& txn, Triggers::DeadLettersParams::Reader params,
                  Triggers::DeadLettersResults::Builder results) {
  const auto of = open_rule(txn, params.getName(), troupe::permission_read);
  require_owner(txn, of);
  const auto ids = txn.children(dead_letters(txn, of), 20, view_of(params.getAfter()));
  if (!ids.empty() && !txn.children(dead_letters(txn, of), 1, ids.back()).empty())
    results.setNext(ids.back());
  auto letters = results.initLetters(static_cast<unsigned>(ids.size()));
  for (unsigned i = 0; i < letters.size(); ++i) {
    const auto [event, error] = read_letter(txn, dead_letters(txn, of) / ids[i]);
    letters[i].setId(ids[i]);
    if (event_objection(txn, of, event).empty()) letters[i].setEvent(event);
    letters[i].setError(error);
  }
}

void redrive(sdk::txn& txn, const settings& options, Triggers::RedriveParams::Reader params,
             Triggers::RedriveResults::Builder results) {
  auto of = open_rule(txn, params.getName(), troupe::permission_write);
  const auto letters = dead_letters(txn, of);
  for (const auto& id : txn.children(letters, 100)) {
    // Only a gap event may exceed the limit.
    const auto pending = txn.child_count(pending_events(txn, of));
    if (pending >= options.max_pending && results.getMoved() > 0) break;
    sdk::txn::check_limit("max_pending", pending + 1, options.max_pending, txn.mount() / of.name);
    txn.put(pending_events(txn, of) / id, read_letter(txn, letters / id).first);
    txn.remove(letters / id);
    results.setMoved(results.getMoved() + 1);
  }
  results.setRemaining(static_cast<std::uint32_t>(txn.child_count(letters)));
  of.attempts = 0;
  of.retry_at_ms = 0;
  if (results.getMoved() > 0) begin_catch_up(txn, of);
  save_rule(txn, of);
}

void erase_later(sdk::txn& txn, const rule& of, const sdk::znode& folder) {
  txn.start_batch(erase_batch, of.name + "/" + folder.name());
}

sdk::progress erase_events(sdk::txn& txn, const std::string& key) {
  const auto slash = key.find('/');
  const auto parent = events_parent(txn) / key.substr(0, slash);
  if (!txn.remove_some(parent / key.substr(slash + 1))) return sdk::progress::more;
  if (txn.child_count(parent) == 0) txn.remove(parent);
  return sdk::progress::done;
}

void purge(sdk::txn& txn, Triggers::PurgeParams::Reader params,
           Triggers::PurgeResults::Builder results) {
  auto of = open_rule(txn, params.getName(), troupe::permission_delete);
  const auto folder = params.getDead() ? dead_letters(txn, of) : pending_events(txn, of);
  results.setEvents(static_cast<std::uint32_t>(txn.child_count(folder)));
  erase_later(txn, of, folder);
  (params.getDead() ? of.dead_folder : of.pending_folder) = txn.id().value;
  if (!params.getDead()) of.retry_at_ms = of.attempts = 0;
  save_rule(txn, of);
}

void delete_rule(sdk::txn& txn, Triggers::DeleteParams::Reader params,
                 Triggers::DeleteResults::Builder /*results*/) {
  const auto node = txn.mount() / params.getName();
  // A corrupt rule can be deleted too.
  const auto found = find_rule(txn, node.name());
  const auto governing = found ? governing_znode(txn, *found) : node;
  txn.require_grant(governing, troupe::grant_admin);
  txn.require(governing, troupe::permission_delete);
  const auto record = rule_record(txn, node.name());
  if (!txn.find(record)) {
    sdk::txn::refuse(
        error_code::no_node,
        troupe::formatted("there is no rule {}; `troupe trigger list` lists them", node.name()));
  }
  for (const auto& folder : txn.children(events_parent(txn) / node.name(), max_rule_znodes))
    txn.start_batch(erase_batch, node.name() + "/" + folder);
  txn.remove_some(record);
  if (txn.child_count(node) == 0) txn.remove(node);
  txn.follow_tree(txn.child_count(rules_parent(txn)) > 0);
}

}  // namespace

void serve_methods(sdk::recipe& recipe, const shared_settings& options) {
  using methods = Triggers::Client;
  recipe.serve(&methods::defineRequest, options, define_rule);
  recipe.serve(&methods::describeRequest, options, describe_rule);
  recipe.serve(&methods::listRequest, options, list_rules);
  recipe.serve(&methods::pauseRequest, pause_rule);
  recipe.serve(&methods::resumeRequest, options, resume_rule);
  recipe.serve(&methods::deadLettersRequest, list_letters);
  recipe.serve(&methods::redriveRequest, options, redrive);
  recipe.serve(&methods::purgeRequest, purge);
  recipe.serve(&methods::deleteRequest, delete_rule);
  recipe.on_batch(erase_batch, erase_events);
}

}  // namespace triggers
