/// Runs a compiled schema on a value. It counts the work, bounds the depth, and locates a mismatch.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include <valijson/constraints/concrete_constraints.hpp>
#include <valijson/schema.hpp>

#include "json_adapter.hpp"
#include "validation_limits.hpp"

namespace configuration {

using json_view = valijson::adapters::NlohmannJsonAdapter;

/// One condition of a schema, usually one keyword.
struct schema_rule {
  /// Describes a value that breaks the rule. Empty if the failed subschema has the better reason.
  std::string reason;
  std::function<bool(const json_view&)> accepts;
};

/// A value matches if every rule accepts it.
using rule_list = std::vector<schema_rule>;

class schema_evaluator {
public:
  explicit schema_evaluator(work_budget& budget) : budget_(budget) {}

  /// Applies rules to the current value, or to its member or element at `place`, such as `[port]`.
  bool matches(const rule_list& rules, const valijson::adapters::Adapter& value,
               const std::string& place = {});
  /// Applies one of valijson's constraints, whose subschemas come from `subschema_for`.
  bool satisfies(const valijson::constraints::Constraint& constraint, const json_view& value);
  /// Returns a valijson schema that calls `matches`, so that the library's work is counted too.
  /// `rules` may still be empty, and must stay at its address.
  const valijson::Subschema* subschema_for(const rule_list& rules);
  [[nodiscard]] const valijson::Subschema* any_value() const { return owner_.emptySubschema(); }

  /// Says where and why, after `matches` has returned false.
  [[nodiscard]] std::string describe_mismatch() const;

private:
  struct mismatch {
    const schema_rule* rule = nullptr;
    std::vector<std::string> places = {};  ///< From the failed value up to the root.
  };

  const schema_rule* first_broken(const rule_list& rules, const json_view& value);

  work_budget& budget_;
  valijson::Schema owner_;
  std::size_t depth_ = 0;
  mismatch mismatch_;
};

}  // namespace configuration
