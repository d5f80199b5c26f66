#include "exact_json.hpp"

#include <utility>

#include <troupe/base/text.hpp>

namespace configuration {
namespace {

using nlohmann::json;

constexpr std::size_t max_property_bytes = 256;
constexpr std::uint64_t steps_per_value = 2;

/// Builds a document from the parser's events, because only those have the text of a number.
class document_builder final : public nlohmann::json_sax<json> {
public:
  document_builder(json& root, const std::string& subject, std::size_t max_depth,
                   number_table& numbers, work_budget& budget)
      : subject_(subject), max_depth_(max_depth), numbers_(numbers), budget_(budget), slot_(&root) {
  }

  bool null() override { return add(nullptr); }
  bool boolean(bool value) override { return add(value); }
  bool number_integer(number_integer_t value) override { return add_number(std::to_string(value)); }
  bool number_unsigned(number_unsigned_t value) override {
    return add_number(std::to_string(value));
  }
  bool number_float(number_float_t /*rounded*/, const string_t& text) override {
    return add_number(text);
  }
  bool string(string_t& value) override { return add(value); }
  /// JSON text has no binary values.
  bool binary(binary_t& /*value*/) override { return false; }
  bool start_object(std::size_t /*size*/) override { return open(json::object()); }
  bool start_array(std::size_t /*size*/) override { return open(json::array()); }
  bool end_object() override { return close(); }
  bool end_array() override { return close(); }

  bool key(string_t& name) override {
    if (name.size() > max_property_bytes)
      throw validation_error{
          subject_ + " has a property name of more than 256 bytes; shorten the name", true};
    slot_ = &(*open_.back())[name];
    return true;
  }

  bool parse_error(std::size_t /*position*/, const std::string& /*token*/,
                   const json::exception& error) override {
    const std::string_view reason = error.what();  // It starts with "[json.exception.NAME] ".
    if (dynamic_cast<const json::out_of_range*>(&error) != nullptr)
      throw validation_error{
          subject_ + " has a number that is too large; keep numbers between -1e308 and 1e308"};
    throw validation_error{troupe::formatted("{} is not JSON: {}; correct the syntax", subject_,
                                             excerpt(reason.substr(reason.find(' ') + 1)))};
  }

private:
  bool add(json value) {
    budget_.spend(steps_per_value);
    if (!open_.empty() && open_.back()->is_array()) slot_ = &open_.back()->emplace_back();
    *slot_ = std::move(value);
    return true;
  }

  bool add_number(std::string_view text) { return add(numbers_.add(text)); }

  bool open(json container) {
    if (open_.size() > max_depth_)
      throw validation_error{
          troupe::formatted("{} has more levels than the limit of {}; reduce the nesting", subject_,
                            max_depth_),
          true};
    add(std::move(container));
    open_.push_back(slot_);
    return true;
  }

  bool close() {
    open_.pop_back();
    return true;
  }

  const std::string& subject_;
  const std::size_t max_depth_;
  number_table& numbers_;
  work_budget& budget_;
  std::vector<json*> open_;  ///< The unfinished containers, outermost first.
  json* slot_;               ///< The place of the newest value, or of the next one after a key.
};

}  // namespace

json number_table::add(std::string_view text) {
  const auto [found, is_new] = indexes_.try_emplace(decimal{text}, entries_.size());
  if (is_new) entries_.push_back({&found->first, std::string{text}});
  if (found->first.is_integer()) return static_cast<std::int64_t>(found->second);
  return static_cast<double>(found->second);
}

json parse_exact(std::string_view text, const std::string& subject, std::size_t max_depth,
                 number_table& numbers, work_budget& budget) {
  budget.spend_on(text);
  json document;
  document_builder builder{document, subject, max_depth, numbers, budget};
  json::sax_parse(text, &builder);
  return document;
}

}  // namespace configuration
