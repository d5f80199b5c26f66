#include "runtime/base/config/tree_builder.hpp"

#include <troupe/base/text.hpp>

namespace troupe::config {
namespace {

/// Text from a web page or a word processor has characters that would silently become part of an
/// unquoted value.
std::optional<diagnostic> find_pasted_character(std::string_view scalar, place where) {
  // No-break space, zero-width space and zero-width no-break space.
  for (const std::string_view invisible : {"\u00A0", "\u200B", "\uFEFF"})
    if (scalar.starts_with(invisible) || scalar.ends_with(invisible))
      return diagnostic{where, quoted(scalar) + " has a no-break space or an invisible character",
                        "retype it, or put it in quotes if the character belongs to it"};
  if ((scalar.starts_with("“") && scalar.ends_with("”")) ||
      (scalar.starts_with("‘") && scalar.ends_with("’")))
    return diagnostic{where, quoted(scalar) + " is in typographic quotes, which YAML takes as text",
                      "replace them with straight quotes, or put straight quotes around them"};
  return std::nullopt;
}

}  // namespace

std::optional<place> tree_builder::unfinished() const {
  if (stack_.empty()) return std::nullopt;
  return stack_.back().value.where;
}

void tree_builder::OnDocumentStart(const YAML::Mark& mark) {
  if (!finished_) return;
  errors_.error(lines_.at(mark), "a second YAML document begins here",
                "keep one document; look for a line with --- or ..., or for wrong indentation");
  throw gave_up{};
}

void tree_builder::OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) {
  check(mark, "?");
  located_value value;
  value.where = lines_.at(mark);
  add(std::move(value), anchor);
}

void tree_builder::OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) {
  const auto* const anchored = anchors_.find(anchor);
  if (anchored == nullptr) {
    errors_.error(lines_.at(mark), "the alias is inside the value that it refers to",
                  "replace the alias with a value");
    throw gave_up{};
  }
  count_expansion(mark, anchored->size);
  auto value = anchored->value;
  value.where = lines_.at(mark);
  add(std::move(value), YAML::NullAnchor);
}

void tree_builder::OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                            const std::string& text) {
  check(mark, tag);
  located_value value;
  value.kind = located_value::shape::scalar;
  value.where = lines_.of_scalar(mark, text);
  value.text = text;
  if (tag == "?") {
    if (auto pasted = find_pasted_character(text, value.where)) {
      errors_.error(pasted->where, std::move(pasted->message), std::move(pasted->hint));
      value.broken = true;
    }
    const bool is_key =
        !stack_.empty() && stack_.back().value.is_mapping() && !stack_.back().has_key;
    if (is_key && text == "<<") stack_.back().has_merge_key = true;
  }
  add(std::move(value), anchor);
}

void tree_builder::OnSequenceStart(const YAML::Mark& mark, const std::string& tag,
                                   YAML::anchor_t anchor, YAML::EmitterStyle::value) {
  open(mark, tag, anchor, located_value::shape::sequence);
}

void tree_builder::OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                              YAML::EmitterStyle::value) {
  open(mark, tag, anchor, located_value::shape::mapping);
}

void tree_builder::check(const YAML::Mark& mark, const std::string& tag) {
  if (++values_ > limits_.max_values) {
    errors_.error(lines_.at(mark),
                  formatted("the file has more than {} values", limits_.max_values),
                  "check that this is the right file, or shorten it");
    throw gave_up{};
  }
  // The parser's own tags: `?` for plain scalars, `!` for quoted ones, none for collections.
  if (!tag.empty() && tag != "?" && tag != "!") {
    errors_.error(lines_.at(mark), "YAML tags (!name) are not supported",
                  "remove the tag, or put quotes around a value that starts with !");
  }
}

void tree_builder::count_expansion(const YAML::Mark& mark, const expansion_size& size) {
  values_ += size.values;
  aliased_bytes_ += size.bytes;
  std::string limit;
  if (values_ > limits_.max_values)
    limit = formatted("{} values", limits_.max_values);
  else if (aliased_bytes_ > limits_.max_bytes)
    limit = formatted("{} bytes", limits_.max_bytes);
  else if (stack_.size() + size.depth > limits_.max_depth)
    limit = formatted("{} levels", limits_.max_depth);
  else
    return;
  errors_.error(lines_.at(mark), "aliases expand the file to more than " + limit,
                "use fewer aliases, or aliases of smaller values");
  throw gave_up{};
}

void tree_builder::open(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                        located_value::shape kind) {
  check(mark, tag);
  if (stack_.size() == limits_.max_depth) {
    errors_.error(lines_.at(mark),
                  formatted("the file nests more than {} levels deep", limits_.max_depth),
                  "check the brackets and the indentation");
    throw gave_up{};
  }
  frame next;
  next.anchor = anchor;
  next.value.kind = kind;
  next.value.where = lines_.at(mark);
  stack_.push_back(std::move(next));
}

void tree_builder::close() {
  auto done = std::move(stack_.back());
  stack_.pop_back();
  if (done.has_merge_key) apply_merge_key(done.value, errors_);
  add(std::move(done.value), done.anchor);
}

void tree_builder::add(located_value value, YAML::anchor_t anchor) {
  if (anchor != YAML::NullAnchor) anchors_.define(anchor, value);
  if (stack_.empty()) {
    root_ = std::move(value);
    return;
  }
  auto& top = stack_.back();
  if (top.value.is_sequence()) {
    top.value.items.push_back(std::move(value));
  } else if (!top.has_key) {
    take_key(top, value);
  } else {
    top.has_key = false;
    if (value.is_null()) value.where = top.key.where;
    if (!is_duplicate(top)) top.value.entries.push_back({std::move(top.key), std::move(value)});
  }
}

void tree_builder::take_key(frame& top, const located_value& value) {
  top.has_key = true;
  top.key = {value.text, value.where};
  if (value.is_scalar() && !value.text.empty()) return;
  top.key.text.clear();
  if (value.broken) return;
  errors_.error(value.where, formatted("a key must be a word, but this is {}",
                                       value.is_scalar() ? "empty"
                                       : value.is_null() ? "missing or null"
                                                         : describe(value.kind)));
}

bool tree_builder::is_duplicate(const frame& top) {
  const auto* earlier = top.value.find(top.key.text);
  if (earlier == nullptr) return false;
  if (top.key.text.empty()) return true;
  errors_.error(top.key.where, "duplicate key " + quoted(top.key.text),
                formatted("remove one; the first is in line {}, column {}", earlier->key.where.line,
                          earlier->key.where.column));
  return true;
}

}  // namespace troupe::config
