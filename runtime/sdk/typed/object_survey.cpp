#include "runtime/sdk/typed/object_survey.hpp"

#include <chrono>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::sdk {
namespace typed {
namespace {

constexpr std::size_t objects_per_step = 16;

void survey_object(txn& in, const object_survey::subject& surveyed, const znode& parent,
                   const std::string& name, const std::shared_ptr<trouble_tally>& tally) {
  std::optional<object_trouble> trouble;
  try {
    trouble = surveyed.check(in, name);
  } catch (const decision_refused&) {
    return;  // A stray or corrupt znode must not hide the other objects.
  }
  if (!trouble) return;
  if (trouble->path.empty()) trouble->path = parent.path() + "/" + name;
  const auto has_open_acl = [&](std::string_view path) {
    return in.acl_allows(znode{std::string{path}}, permission_read, {});
  };
  const bool is_open = has_open_acl(trouble->path) && has_open_acl(parent_path(trouble->path));
  in.after_commit(
      [tally, found = *trouble, is_open, now = in.elapsed()] { tally->add(found, is_open, now); });
}

patrol::step_function survey_step(const std::shared_ptr<const object_survey::subject>& surveyed,
                                  const std::shared_ptr<trouble_tally>& tally) {
  return [surveyed, tally](txn& in, patrol::pass& state) {
    if (state.position.empty()) in.after_commit([tally] { tally->begin_pass(); });
    const auto parent = surveyed->parent ? surveyed->parent(in) : in.mount();
    const auto names = in.children(parent, objects_per_step, state.position);
    for (const auto& name : names)
      if (name.size() <= znode::max_name_bytes) survey_object(in, *surveyed, parent, name, tally);
    state.position = names.size() < objects_per_step ? "" : names.back();
    if (!state.position.empty()) return;
    in.after_commit([surveyed, tally] {
      tally->end_pass();
      surveyed->count.set(tally->last().count);
    });
  };
}

void survey_objects(recipe& owner, health::recipe_finding kind, object_check check,
                    std::function<znode(txn&)> parent, bool is_warning) {
  const auto surveyed = std::make_shared<const object_survey::subject>(
      object_survey::subject{kind.name, std::move(check), std::move(parent), is_warning});
  owner.report_finding(std::move(kind), surveyed->count);
  owner.while_leading([surveyed](leader_context& context) {
    return std::make_unique<object_survey>(context, surveyed);
  });
}

}  // namespace

void trouble_tally::begin_pass() {
  next_ = {};
  next_episodes_.clear();
}

void trouble_tally::add(const object_trouble& trouble, bool is_open, wall_time now) {
  auto since = is_first_pass_ ? wall_time{} : now;
  if (const auto known = episodes_.find(trouble.path);
      known != episodes_.end() && known->second.state == trouble.state)
    since = known->second.since;
  next_episodes_[trouble.path] = {trouble.state, since};
  if (since != wall_time{} && now - since < trouble.grace) return;
  next_.count += trouble.count;
  if (!is_open) {
    ++next_.unnamed;
    return;
  }
  const auto note = trouble.note.empty() ? "" : formatted(" ({})", trouble.note);
  next_.objects.push_back(
      {trouble.path, std::string{base_name(trouble.path)} + note, trouble.sentence});
}

void trouble_tally::end_pass() {
  is_first_pass_ = false;
  last_ = std::exchange(next_, {});
  episodes_ = std::exchange(next_episodes_, {});
}

object_survey::object_survey(leader_context& context,
                             const std::shared_ptr<const subject>& surveyed)
    : subject_(surveyed),
      patrol_(context, std::chrono::seconds{5}, survey_step(surveyed, tally_), {}) {}

object_survey::~object_survey() { subject_->count.set(0.0); }

void object_survey::add_facts(recipe::status_facts& facts) const {
  health::add_objects(facts, subject_->finding, tally_->last().objects, tally_->last().unnamed);
  if (subject_->is_warning) facts.emplace_back("finding_severity:" + subject_->finding, "warning");
}

}  // namespace typed

milliseconds time_since_change(txn& in, const stat& node) {
  return milliseconds{in.elapsed().ms - in.elapsed_at(node.mzxid, wall_time{node.mtime_ms}).ms};
}

void report_objects(recipe& owner, health::recipe_finding kind, object_check check,
                    std::function<znode(txn&)> parent) {
  typed::survey_objects(owner, std::move(kind), std::move(check), std::move(parent), false);
}

void warn_of_objects(recipe& owner, health::recipe_finding kind, object_check check,
                     std::function<znode(txn&)> parent) {
  typed::survey_objects(owner, std::move(kind), std::move(check), std::move(parent), true);
}

}  // namespace troupe::sdk
