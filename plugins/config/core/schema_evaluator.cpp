#include "schema_evaluator.hpp"

#include <cstdint>
#include <new>
#include <regex>
#include <unordered_map>
#include <utility>

#include <valijson/validation_visitor.hpp>

#include <troupe/base/text.hpp>

namespace configuration {
namespace {

using valijson::adapters::Adapter;

/// Subschemas that are applied within each other. This bounds the stack.
constexpr std::size_t max_nested_schemas = 256;
constexpr std::uint64_t steps_per_schema = 3;

/// valijson gets no pattern, so it never uses its regular expression engine.
struct unused_engine {
  explicit unused_engine(const std::string& /*pattern*/) {}
  static bool search(const std::string& /*text*/, const unused_engine& /*pattern*/) {
    return false;
  }
};

// In version 1.0.3, the engine is a second template parameter of the visitor.
template <template <class> class Visitor>
std::regex engine_of();
template <template <class, class> class Visitor>
unused_engine engine_of();
using pattern_cache =
    std::unordered_map<std::string, decltype(engine_of<valijson::ValidationVisitor>())>;

/// Returns from valijson to the evaluator.
class counted_subschema final : public valijson::constraints::PolyConstraint {
public:
  counted_subschema(schema_evaluator& evaluator, const rule_list& rules)
      : evaluator_(evaluator), rules_(rules) {}

  /// `satisfies` starts with an empty context, so it holds at most the place of a child.
  bool validate(const Adapter& value, const std::vector<std::string>& context,
                valijson::ValidationResults* /*results*/) const override {
    return context.empty() ? evaluator_.matches(rules_, value)
                           : evaluator_.matches(rules_, value, context.back());
  }

private:
  Constraint* cloneInto(void* memory) const override {
    return new (memory) counted_subschema{*this};
  }
  [[nodiscard]] std::size_t sizeOf() const override { return sizeof(counted_subschema); }

  schema_evaluator& evaluator_;
  const rule_list& rules_;
};

}  // namespace

const schema_rule* schema_evaluator::first_broken(const rule_list& rules, const json_view& value) {
  for (const auto& rule : rules) {
    budget_.spend(1);
    if (!rule.accepts(value)) return &rule;
  }
  return nullptr;
}

bool schema_evaluator::matches(const rule_list& rules, const Adapter& value,
                               const std::string& place) {
  const auto* view = dynamic_cast<const json_view*>(&value);
  if (view == nullptr) {  // valijson has another adapter for the name of a property.
    const nlohmann::json name = value.asString();
    return matches(rules, json_view{name}, place);
  }
  budget_.spend(steps_per_schema + place.size() / work_budget::bytes_per_step);
  if (depth_ == max_nested_schemas)
    throw validation_error{
        "the validation nests more than 256 subschemas; simplify the schema, and remove any $ref "
        "that leads back to itself without entering a property or an item",
        true};
  // valijson may go on after a mismatch, and a later match must not erase its reason.
  auto earlier = std::exchange(mismatch_, {});
  ++depth_;
  const auto* broken = first_broken(rules, *view);
  --depth_;
  if (broken == nullptr) {
    mismatch_ = std::move(earlier);
    return true;
  }
  if (!broken->reason.empty() || mismatch_.rule == nullptr) mismatch_ = {broken};
  if (!place.empty()) mismatch_.places.push_back(place);
  return false;
}

bool schema_evaluator::satisfies(const valijson::constraints::Constraint& constraint,
                                 const json_view& value) {
  pattern_cache unused;
  valijson::ValidationVisitor visitor{value, std::vector<std::string>{}, true, nullptr, unused};
  return constraint.accept(visitor);
}

const valijson::Subschema* schema_evaluator::subschema_for(const rule_list& rules) {
  const auto* subschema = owner_.createSubschema();
  owner_.addConstraintToSubschema(counted_subschema{*this, rules}, subschema);
  return subschema;
}

std::string schema_evaluator::describe_mismatch() const {
  std::string place = "<root>";
  for (auto part = mismatch_.places.rbegin(); part != mismatch_.places.rend(); ++part)
    place += *part;
  return troupe::formatted("at {}: {}", excerpt(place), excerpt(mismatch_.rule->reason));
}

}  // namespace configuration
