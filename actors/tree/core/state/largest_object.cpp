#include "actors/tree/core/state/largest_object.hpp"

#include <algorithm>
#include <map>

namespace troupe::tree {
namespace {

/// Estimates the usage of each object that a pattern matches, in a bounded number of steps.
class object_survey {
public:
  object_survey(const state& committed, const quota_table::entry& pattern)
      : committed_(committed), nodes_(committed.nodes()), pattern_(pattern) {}

  /// Empty if the steps do not suffice.
  std::map<std::string, quota_usage> run() {
    const auto parent = parent_path(pattern_.subject);
    const auto hidden = committed_.mounts().hidden_child_of(parent);
    for_each_child(nodes_.find(parent), [&](const node& child) {
      if (const auto path = nodes_.path_of(child); path != hidden) add(path, child);
    });
    if (const auto* const mount = committed_.mounts().find(parent))
      for (const auto& kind : mount->limits.parts)
        add_parts(mount->path + "/" + kind.parent, kind);
    if (steps_ >= max_steps) objects_.clear();
    return std::move(objects_);
  }

private:
  static constexpr int max_steps = 20'000, max_sampled = 128;

  template <class Visitor>
  void for_each_child(const node* parent, const Visitor& visit) {
    for (const node* child = parent != nullptr ? nodes_.first_child(*parent) : nullptr;
         child != nullptr && ++steps_ < max_steps; child = nodes_.next_sibling(*child))
      visit(*child);
  }

  void add_parts(const std::string& parents, const object_parts& kind) {
    const auto add_part = [&](const node& top) {
      const auto path = nodes_.path_of(top);
      if (const auto part = committed_.mounts().part_of(path); part.kind == &kind)
        add(part.object(nodes_.data(top)), top);
    };
    if (!parents.ends_with("/*")) return for_each_child(nodes_.find(parents), add_part);
    for_each_child(nodes_.find(parent_path(parents)),
                   [&](const node& parent) { for_each_child(&parent, add_part); });
  }

  void add(const std::string& object, const node& top) {
    if (!pattern_.covers(object)) return;
    quota_usage sample;
    const node* at = &top;
    do {
      sample += {1, state::node_bytes + std::ssize(nodes_.data(*at))};
      ++steps_;
      at = nodes_.next_in_preorder(*at, &top);
    } while (at != nullptr && sample.count < max_sampled);
    const auto count = 1 + std::int64_t{nodes_.num_descendants(top)};
    objects_[object.substr(0, object.find('/', pattern_.stem.size()))] +=
        {count, sample.bytes * count / sample.count};
  }

  const state& committed_;
  const node_store& nodes_;
  const quota_table::entry& pattern_;
  std::map<std::string, quota_usage> objects_;
  int steps_ = 0;
};

}  // namespace

std::string largest_object(const state& committed, const quota_table::entry& quota,
                           std::int64_t quota_usage::* measure) {
  const auto* fullest = &quota;
  for (const auto& [subject, other] : committed.quotas().all())
    if (other.shared == quota.shared && other.usage.*measure > fullest->usage.*measure)
      fullest = &other;
  std::map<std::string, quota_usage> objects{{std::string{fullest->subject}, fullest->usage}};
  if (fullest->limits.pattern) objects = object_survey{committed, *fullest}.run();
  const auto largest = std::ranges::max_element(
      objects, {}, [measure](const auto& object) { return object.second.*measure; });
  const bool stands_out =
      largest != objects.end() && largest->second.*measure > quota.shared->usage.*measure / 10;
  return stands_out ? largest->first : std::string{};
}

}  // namespace troupe::tree
