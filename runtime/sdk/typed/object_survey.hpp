/// Repeated passes that find a recipe's objects with trouble, for `report_objects`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <troupe/sdk/findings.hpp>

#include "runtime/sdk/typed/patrol.hpp"

namespace troupe::sdk::typed {

/// Turns the trouble that each pass sees into the number and the names of a finding. Pure.
class trouble_tally {
public:
  struct result {
    std::uint64_t count = 0;
    std::vector<health::named_object> objects = {};
    std::size_t unnamed = 0;
  };

  void begin_pass();
  /// An object that is not `is_open` counts without its name.
  void add(const object_trouble& trouble, bool is_open, wall_time now);
  void end_pass();
  /// That of the last complete pass.
  [[nodiscard]] const result& last() const noexcept { return last_; }

private:
  struct episode {
    std::string state;
    wall_time since;  ///< Zero if the first pass has seen it.
  };

  bool is_first_pass_ = true;
  result last_, next_;
  std::map<std::string, episode> episodes_, next_episodes_;  ///< By path.
};

class object_survey final : public leader_task {
public:
  struct subject {
    std::string finding;
    object_check check;
    std::function<znode(txn&)> parent;  ///< Empty for the mount.
    bool is_warning = false;
    gauge count = {};
  };

  object_survey(leader_context& context, const std::shared_ptr<const subject>& surveyed);
  ~object_survey() override;

  void add_facts(recipe::status_facts& facts) const;

private:
  const std::shared_ptr<const subject> subject_;
  /// Used only on the recipe's thread.
  const std::shared_ptr<trouble_tally> tally_ = std::make_shared<trouble_tally>();
  patrol patrol_;
};

}  // namespace troupe::sdk::typed
