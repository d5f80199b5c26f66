// valijson checks types, structure and the combination of subschemas. This file adds the keywords
// for which it rounds numbers, backtracks in std::regex, stops at a NUL or takes quadratic time.
#include "json_schema.hpp"

#include <algorithm>
#include <compare>
#include <deque>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

#include "exact_json.hpp"
#include "json_equality.hpp"
#include "schema_evaluator.hpp"
#include "schema_keywords.hpp"
#include "schema_pattern.hpp"
#include "schema_references.hpp"

namespace configuration {
namespace {

namespace constraints = valijson::constraints;
using nlohmann::json;

constexpr std::size_t max_value_depth = 32, max_schema_depth = 64;
constexpr std::uint64_t steps_per_compiled_schema = 20;

void expect(bool holds, const std::string& keyword, const char* form) {
  if (!holds)
    throw validation_error{
        troupe::formatted("{} in the schema must be {}", excerpt(keyword), form)};
}

/// Turns each subschema that can apply into rules, once. A `$ref` shares the rules of its target.
class compiled_schema {
public:
  compiled_schema(std::string_view text, work_budget& budget)
      : budget_(budget), root_(parse_exact(text, "the schema", max_schema_depth, numbers_, budget)),
        references_(root_, budget), evaluator_(budget) {
    if (const auto draft = root_.find("$schema"); draft != root_.end() && draft->is_string())
      is_later_draft_ = draft->get<std::string>().find("/draft/20") != std::string::npos;
    rules_of(root_);
    // A queue, because a chain of references can be longer than the stack allows.
    for (; !pending_.empty(); pending_.pop_front())
      compile_or_locate_error(*pending_.front());
  }

  [[nodiscard]] const schema_info& info() const noexcept { return info_; }

  /// Returns where and why the value does not match, or an empty text.
  std::string mismatch_of(std::string_view text) {
    const auto value = parse_exact(text, "the value", max_value_depth, numbers_, budget_);
    if (evaluator_.matches(rules_.at(&root_), json_view{value})) return {};
    return evaluator_.describe_mismatch();
  }

private:
  const rule_list& rules_of(const json& schema) {
    const auto [found, is_new] = rules_.try_emplace(&schema);
    if (is_new) pending_.push_back(&schema);
    return found->second;
  }

  const valijson::Subschema* subschema(const json& schema) {
    return evaluator_.subschema_for(rules_of(schema));
  }

  /// `steps` is the work that the constraint does besides applying its subschemas.
  template <class Constraint>
  schema_rule library_rule(std::string reason, Constraint constraint, std::uint64_t steps = 0) {
    return {std::move(reason),
            [this, constraint = std::move(constraint), steps](const json_view& value) {
              budget_.spend(steps);
              return evaluator_.satisfies(constraint, value);
            }};
  }

  void compile_or_locate_error(const json& schema) try {
    compile(schema, rules_.at(&schema));
  } catch (const validation_error& error) {
    if (error.is_limit) throw;
    throw validation_error{troupe::formatted(
        "at #{}: {}", excerpt(pointer_to(schema, root_).value_or("")), error.what())};
  }

  void compile(const json& schema, rule_list& rules) {
    budget_.spend(steps_per_compiled_schema);
    if (schema.is_boolean()) {
      if (!schema.get<bool>())
        rules.push_back({"no value is allowed here", [](const json_view&) { return false; }});
      return;
    }
    if (!schema.is_object()) throw validation_error{"a schema must be an object or a boolean"};
    if (schema.contains("$ref")) {
      const auto* target = &rules_of(references_.target_of(schema));
      rules.push_back({"", [this, target](const json_view& value) {
                         return evaluator_.matches(*target, value);
                       }});
    }
    const bool is_only_reference = schema.contains("$ref") && !is_later_draft_;
    for (auto item = schema.begin(); item != schema.end(); ++item)
      note_if_ignored(item.key(), is_only_reference);
    if (is_only_reference) return;
    // A wrong type is the cheapest check, and the clearest reason.
    if (schema.contains("type")) add_type(schema.at("type"), rules);
    for (auto item = schema.begin(); item != schema.end(); ++item) {
      const auto& keyword = item.key();
      if (!add_number_rule(keyword, *item, rules) && !add_size_rule(keyword, *item, rules) &&
          !add_equality_rule(keyword, *item, rules) && !add_array_rule(keyword, schema, rules) &&
          !add_object_rule(keyword, *item, rules))
        add_logic_rule(keyword, schema, rules);
    }
    if (schema.contains("pattern")) add_pattern(schema.at("pattern"), rules);
    if (schema.contains("patternProperties") || schema.contains("additionalProperties"))
      add_other_properties(schema, rules);
  }

  /// Draft 7 ignores unknown keywords. Those of a declared later draft must not be lost silently.
  void note_if_ignored(const std::string& keyword, bool is_beside_ref) {
    if (is_later_draft_ && is_later_assertion(keyword))
      throw validation_error{keyword +
                             " is not a keyword of draft 7; rewrite the schema for that draft"};
    if (!is_assertion(keyword) && !is_annotation(keyword))
      info_.unknown_keywords.insert(keyword);
    else if (is_beside_ref && is_assertion(keyword) && keyword != "$ref")
      info_.keywords_beside_ref.insert(keyword);
  }

  /// Stored schemas can have a number or a boolean in quotes, because release 0.2.0 accepts that.
  json unquoted(const json& argument) {
    if (!argument.is_string() || !json::accept(argument.get_ref<const std::string&>()))
      return argument;
    return parse_exact(argument.get<std::string>(), "quoted JSON in the schema", 1, numbers_,
                       budget_);
  }

  void add_type(const json& argument, rule_list& rules) {
    constraints::TypeConstraint constraint;
    std::vector<std::string> names;
    if (argument == "any") return;       // Of draft 3. Release 0.2.0 accepts it.
    for (const auto& name : argument) {  // A string is its own only element.
      const auto text = name.is_string() ? name.get<std::string>() : "";
      expect(is_among(text, {"array", "boolean", "integer", "null", "number", "object", "string"}),
             "type", "array, boolean, integer, null, number, object, string, or a list of those");
      constraint.addNamedType(constraints::TypeConstraint::jsonTypeFromString(text));
      names.push_back(text);
    }
    expect(!names.empty(), "type", "the name of a type, or a list of names");
    rules.push_back(library_rule("the type is not " + troupe::joined(names, " or "), constraint));
  }

  // ---------------------------------------------------------------- numbers, sizes and strings

  bool add_number_rule(const std::string& keyword, const json& given, rule_list& rules) {
    static const std::map<std::string, bool (*)(const decimal&, const decimal&)> checks{
        {"minimum", [](const decimal& value, const decimal& bound) { return value >= bound; }},
        {"maximum", [](const decimal& value, const decimal& bound) { return value <= bound; }},
        {"exclusiveMinimum",
         [](const decimal& value, const decimal& bound) { return value > bound; }},
        {"exclusiveMaximum",
         [](const decimal& value, const decimal& bound) { return value < bound; }},
        {"multipleOf",
         [](const decimal& value, const decimal& factor) { return value.is_multiple_of(factor); }}};
    const auto found = checks.find(keyword);
    if (found == checks.end()) return false;
    const auto argument = unquoted(given);
    expect(argument.is_number(), keyword, "a number");
    const auto& operand = numbers_.value(argument.get<double>());
    expect(keyword != "multipleOf" || operand.is_positive(), keyword, "above 0");
    const auto divisor_digits = keyword == "multipleOf" ? operand.digit_count() : 0;
    rules.push_back(
        {troupe::formatted("the number violates {} {}", keyword,
                           numbers_.text(argument.get<double>())),
         [this, check = found->second, operand, divisor_digits](const json_view& value) {
           if (!value.isNumber()) return true;
           const auto& number = numbers_.value(value.getNumber());
           budget_.spend(1 +
                         (number.digit_count() + 4 * divisor_digits) * (1 + divisor_digits) / 8);
           return check(number, operand);
         }});
    return true;
  }

  bool add_size_rule(const std::string& keyword, const json& given, rule_list& rules) {
    if (!is_among(keyword, {"minLength", "maxLength", "minItems", "maxItems", "minProperties",
                            "maxProperties"}))
      return false;
    const auto argument = unquoted(given);
    const auto count =
        argument.is_number() ? numbers_.value(argument.get<double>()).as_count() : std::nullopt;
    expect(count.has_value(), keyword, "an integer of at least 0");
    const auto limit = count.value();
    const auto reason = troupe::formatted("the size violates {} {}", keyword, limit);
    const auto add = [&]<class Constraint>(void (Constraint::*set)(std::uint64_t)) {
      Constraint constraint;
      (constraint.*set)(limit);
      rules.push_back(library_rule(reason, constraint));
    };
    if (keyword == "minItems") add(&constraints::MinItemsConstraint::setMinItems);
    if (keyword == "maxItems") add(&constraints::MaxItemsConstraint::setMaxItems);
    if (keyword == "minProperties") add(&constraints::MinPropertiesConstraint::setMinProperties);
    if (keyword == "maxProperties") add(&constraints::MaxPropertiesConstraint::setMaxProperties);
    if (keyword.ends_with("Length"))
      rules.push_back(
          {reason, [this, limit, is_min = keyword == "minLength"](const json_view& value) {
             if (!value.isString()) return true;
             const auto length = count_characters(value.getString());
             return is_min ? length >= limit : length <= limit;
           }});
    return true;
  }

  std::uint64_t count_characters(const std::string& utf8) {
    budget_.spend_on(utf8);
    return static_cast<std::uint64_t>(
        std::ranges::count_if(utf8, [](unsigned char byte) { return (byte & 0xc0U) != 0x80U; }));
  }

  void add_pattern(const json& argument, rule_list& rules) {
    expect(argument.is_string(), "pattern", "a string");
    const auto& text = argument.get_ref<const std::string&>();
    rules.push_back({"the string does not match the pattern " + text,
                     [this, pattern = schema_pattern{text, budget_}](const json_view& value) {
                       return !value.isString() || pattern.matches(value.getString(), budget_);
                     }});
  }

  // ---------------------------------------------------------------- equality

  bool add_equality_rule(const std::string& keyword, const json& argument, rule_list& rules) {
    if (keyword == "uniqueItems") {
      const auto is_wanted = unquoted(argument);
      expect(is_wanted.is_boolean(), keyword, "true or false");
      if (is_wanted.get<bool>())
        rules.push_back(
            {"two items are equal, which violates uniqueItems",
             [this](const json_view& value) { return has_unique_items(value, budget_); }});
      return true;
    }
    std::set<std::string> allowed;
    if (keyword == "const") {
      allowed.insert(canonical_text(json_view{argument}, budget_));
    } else if (keyword == "enum") {
      expect(argument.is_array(), keyword, "an array");
      for (const auto& element : argument)
        allowed.insert(canonical_text(json_view{element}, budget_));
    } else {
      return false;
    }
    rules.push_back({"the value is not allowed by " + keyword,
                     [this, allowed = std::move(allowed)](const json_view& value) {
                       return allowed.contains(canonical_text(value, budget_));
                     }});
    return true;
  }

  // ---------------------------------------------------------------- arrays and objects

  bool add_array_rule(const std::string& keyword, const json& schema, rule_list& rules) {
    const auto& argument = schema.at(keyword);
    if (keyword == "contains") {
      constraints::ContainsConstraint constraint;
      constraint.setSubschema(subschema(argument));
      rules.push_back(library_rule("no item matches the `contains` schema", constraint));
    } else if (keyword == "items" && argument.is_array()) {
      constraints::LinearItemsConstraint constraint;
      for (const auto& element : argument)
        constraint.addItemSubschema(subschema(element));
      const auto additional = schema.find("additionalItems");
      constraint.setAdditionalItemsSubschema(
          subschema(additional == schema.end() ? any_value_ : *additional));
      rules.push_back(library_rule("", constraint));
    } else if (keyword == "items") {
      constraints::SingularItemsConstraint constraint;
      constraint.setItemsSubschema(subschema(argument));
      rules.push_back(library_rule("", constraint));
    } else {
      return false;
    }
    return true;
  }

  /// Makes one rule for each name, so that the reason has the name. With `condition`, the rules
  /// apply only to an object that has such a property.
  void add_required(const json& names, const std::string* condition, rule_list& rules) {
    const std::string keyword = condition == nullptr ? "required" : "each array of dependencies";
    expect(names.is_array(), keyword, "an array of names");
    for (const auto& element : names) {
      expect(element.is_string(), keyword, "an array of names");
      const auto& name = element.get_ref<const std::string&>();
      budget_.spend(steps_per_compiled_schema);
      const auto reason = troupe::formatted("the required property {} is missing", excerpt(name));
      const auto steps = name.size() / work_budget::bytes_per_step;
      if (condition == nullptr) {
        constraints::RequiredConstraint constraint;
        constraint.addRequiredProperty(name);
        rules.push_back(library_rule(reason, constraint, steps));
      } else {
        constraints::DependenciesConstraint constraint;
        constraint.addPropertyDependency(*condition, name);
        rules.push_back(library_rule(
            troupe::formatted("{} (it must accompany {})", reason, *condition), constraint, steps));
      }
    }
  }

  void add_dependencies(const json& argument, rule_list& rules) {
    expect(argument.is_object() || argument == json::array(), "dependencies", "an object");
    for (auto item = argument.begin(); item != argument.end(); ++item) {
      if (item->is_array()) {
        add_required(*item, &item.key(), rules);
      } else {
        constraints::DependenciesConstraint constraint;
        constraint.addSchemaDependency(item.key(), subschema(*item));
        rules.push_back(library_rule("", constraint));
      }
    }
  }

  void add_properties(const json& argument, rule_list& rules) {
    expect(argument.is_object(), "properties", "an object");
    constraints::PropertiesConstraint constraint;
    std::uint64_t lookups = 0;
    for (auto item = argument.begin(); item != argument.end(); ++item) {
      constraint.addPropertySubschema(item.key(), subschema(*item));
      lookups += 1 + item.key().size() / work_budget::bytes_per_step;
    }
    // `add_other_properties` checks the other members, but valijson still visits them.
    constraint.setAdditionalPropertiesSubschema(evaluator_.any_value());
    rules.push_back({"", [this, constraint, lookups](const json_view& value) {
                       if (!value.isObject()) return true;
                       budget_.spend(lookups + 2 * value.getObjectSize());
                       return evaluator_.satisfies(constraint, value);
                     }});
  }

  bool add_object_rule(const std::string& keyword, const json& argument, rule_list& rules) {
    if (keyword == "required") {
      add_required(argument, nullptr, rules);
    } else if (keyword == "dependencies") {
      add_dependencies(argument, rules);
    } else if (keyword == "properties") {
      add_properties(argument, rules);
    } else if (keyword == "propertyNames") {
      constraints::PropertyNamesConstraint constraint;
      constraint.setSubschema(subschema(argument));
      rules.push_back(library_rule("the name of a property violates propertyNames", constraint));
    } else {
      return false;
    }
    return true;
  }

  /// The keywords `patternProperties` and `additionalProperties` of one schema.
  struct other_properties {
    const json* declared = nullptr;  ///< The argument of `properties`, if there is one.
    std::vector<std::pair<schema_pattern, const rule_list*>> patterns;
    const rule_list* additional = nullptr;
  };

  bool accepts_member(const other_properties& others, const std::string& name,
                      const json_view& value) {
    budget_.spend_on(name);
    const auto place = "[" + name + "]";
    bool is_known = others.declared != nullptr && others.declared->contains(name);
    for (const auto& [pattern, rules] : others.patterns) {
      if (!pattern.matches(name, budget_)) continue;
      is_known = true;
      if (!evaluator_.matches(*rules, value, place)) return false;
    }
    return is_known || others.additional == nullptr ||
           evaluator_.matches(*others.additional, value, place);
  }

  void add_other_properties(const json& schema, rule_list& rules) {
    other_properties others;
    if (schema.contains("properties")) others.declared = &schema.at("properties");
    if (schema.contains("additionalProperties"))
      others.additional = &rules_of(schema.at("additionalProperties"));
    if (const auto patterns = schema.find("patternProperties"); patterns != schema.end()) {
      expect(patterns->is_object(), "patternProperties", "an object");
      for (auto item = patterns->begin(); item != patterns->end(); ++item)
        others.patterns.emplace_back(schema_pattern{item.key(), budget_}, &rules_of(*item));
    }
    rules.push_back({"", [this, others = std::move(others)](const json_view& value) {
                       if (!value.isObject()) return true;
                       for (const auto& member : value.getObject())
                         if (!accepts_member(others, member.first, member.second)) return false;
                       return true;
                     }});
  }

  // ---------------------------------------------------------------- combinations

  template <class Constraint>
  schema_rule combination(const std::string& keyword, const json& argument, std::string reason) {
    expect(argument.is_array() || argument == json::object(), keyword, "an array of schemas");
    Constraint constraint;
    for (const auto& element : argument)
      constraint.addSubschema(subschema(element));
    return library_rule(std::move(reason), constraint);
  }

  void add_logic_rule(const std::string& keyword, const json& schema, rule_list& rules) {
    const auto& argument = schema.at(keyword);
    if (keyword == "allOf") {
      rules.push_back(combination<constraints::AllOfConstraint>(keyword, argument, ""));
    } else if (keyword == "anyOf") {
      rules.push_back(combination<constraints::AnyOfConstraint>(
          keyword, argument, "the value matches no schema of anyOf"));
    } else if (keyword == "oneOf") {
      rules.push_back(combination<constraints::OneOfConstraint>(
          keyword, argument, "the value does not match exactly one schema of oneOf"));
    } else if (keyword == "not") {
      constraints::NotConstraint constraint;
      constraint.setSubschema(subschema(argument));
      rules.push_back(library_rule("the value matches the `not` schema", constraint));
    } else if (keyword == "if") {
      constraints::ConditionalConstraint constraint;
      constraint.setIfSubschema(subschema(argument));
      if (schema.contains("then")) constraint.setThenSubschema(subschema(schema.at("then")));
      if (schema.contains("else")) constraint.setElseSubschema(subschema(schema.at("else")));
      rules.push_back(library_rule("", constraint));
    }
  }

  work_budget& budget_;
  number_table numbers_;  ///< Of the schema and the value.
  const json root_;
  const json any_value_ = true;
  const schema_references references_;
  schema_evaluator evaluator_;
  std::map<const json*, rule_list> rules_;
  std::deque<const json*> pending_;  ///< The schemas in `rules_` that are not compiled yet.
  bool is_later_draft_ = false;      ///< `$schema` names 2019-09 or 2020-12.
  schema_info info_;
};

}  // namespace

schema_info check_schema(std::string_view schema) {
  work_budget budget;
  compiled_schema compiled{schema, budget};
  // The verdict does not matter. This throws if the root's references form a loop.
  compiled.mismatch_of("null");
  return compiled.info();
}

void validate(std::string_view schema, std::string_view value, work_budget& budget) {
  const auto mismatch = compiled_schema{schema, budget}.mismatch_of(value);
  if (!mismatch.empty())
    throw validation_error{troupe::formatted(
        "the value does not match the schema {}; change the value or the schema", mismatch)};
}

}  // namespace configuration
