// JSON to a method's parameters. capnp::JsonCodec is no option: in 0.9 it garbles \u escapes.
#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <absl/container/inlined_vector.h>
#include <capnp/dynamic.h>
#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/io.h>

#include <troupe/base/json_keys.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/component_type.hpp>

#include "runtime/sdk/json/mapping.hpp"
#include "runtime/sdk/json/parsed_params.hpp"

namespace troupe::sdk::json {
namespace {

using capnp::DynamicList;
using capnp::DynamicStruct;
using capnp::DynamicValue;
using json_value = simdjson::dom::element;

/// Returns nothing if the value has another type, or is out of the type's range.
template <class Type>
std::optional<Type> value_as(json_value value) {
  Type converted{};
  if (value.get(converted) != simdjson::SUCCESS) return std::nullopt;
  return converted;
}

struct object_member {
  std::string_view key;
  json_value value;
};
using member_list = absl::InlinedVector<object_member, 8>;

/// Sorts by key, so that neither the message nor the first error depends on the order in the text.
member_list members_of(simdjson::dom::object object) {
  member_list members;
  for (const auto member : object)
    members.push_back({member.key, member.value});
  std::ranges::sort(members, {}, &object_member::key);
  return members;
}

/// Returns the entry with this name, else the one with this alias, else null.
template <class Named>
const Named* find_name(const std::vector<Named>& all, std::string_view name) {
  for (const auto& one : all)
    if (one.name == name) return &one;
  for (const auto& one : all)
    if (one.alias == name) return &one;
  return nullptr;
}

template <class Named>
std::vector<std::string> names_in(const std::vector<Named>& all) {
  std::vector<std::string> names;
  names.reserve(all.size());
  for (const auto& one : all)
    names.push_back(one.name);
  return names;
}

/// Whether the two are the same field, or lie in different members of one union.
bool exclude_each_other(const property& a, const property& b) {
  const auto [left, right] =
      std::mismatch(a.path.begin(), a.path.end(), b.path.begin(), b.path.end());
  if (left == a.path.end() || right == b.path.end()) return true;
  constexpr auto outside_union = capnp::schema::Field::NO_DISCRIMINANT;
  return left->getProto().getDiscriminantValue() != outside_union &&
         right->getProto().getDiscriminantValue() != outside_union;
}

std::size_t bytes_of(capnp::Type type) {
  if (!type.isStruct()) return sizeof(capnp::word);
  const auto layout = type.asStruct().getProto().getStruct();
  return (std::size_t{layout.getDataWordCount()} + layout.getPointerCount()) * sizeof(capnp::word);
}

/// Where a value goes: a field of a struct, or an element of a list.
class target {
public:
  target(DynamicStruct::Builder owner, schema_field field) : owner_(owner), field_(field) {}
  target(DynamicList::Builder list, unsigned index) : list_(list), index_(index) {}

  void set(const DynamicValue::Reader& value) {
    index_ ? list_.set(*index_, value) : owner_.set(field_, value);
  }
  DynamicList::Builder init_list(unsigned size) {
    return (index_ ? list_.init(*index_, size) : owner_.init(field_, size)).as<DynamicList>();
  }
  /// Returns the first byte of a new `Text` or `Data`.
  const void* init_bytes(unsigned size) {
    auto made = index_ ? list_.init(*index_, size) : owner_.init(field_, size);
    if (made.getType() == DynamicValue::TEXT) return made.as<capnp::Text>().begin();
    return made.as<capnp::Data>().begin();
  }
  DynamicStruct::Builder init_struct() {
    return (index_ ? list_[*index_] : owner_.init(field_)).as<DynamicStruct>();
  }
  [[nodiscard]] bool is_element() const noexcept { return index_.has_value(); }

private:
  DynamicStruct::Builder owner_;
  schema_field field_;
  DynamicList::Builder list_;
  std::optional<unsigned> index_;  ///< Set for an element.
};

/// A long string that is not copied into the builder. Its place there stays blank.
struct deferred_string {
  const void* place;
  std::string_view bytes;
};

/// Takes the segments of a builder, and writes each deferred string instead of its blank place.
class splicing_output final : public kj::OutputStream {
public:
  /// `strings` has the order of allocation, which within a segment is the order of the places.
  splicing_output(std::span<char> into, std::span<const deferred_string> strings)
      : output_(kj::arrayPtr(into.data(), into.size()).asBytes()), strings_(strings) {}

  using kj::OutputStream::write;
  void write(const void* segment, std::size_t size) override {
    const auto* const first = static_cast<const char*>(segment);
    std::size_t done = 0;
    for (const auto& [place, bytes] : strings_) {
      const auto offset =
          reinterpret_cast<std::uintptr_t>(place) - reinterpret_cast<std::uintptr_t>(segment);
      if (offset >= size) continue;  // The place is in another segment.
      output_.write(first + done, offset - done);
      output_.write(bytes.data(), bytes.size());
      done = offset + bytes.size();
    }
    output_.write(first + done, size - done);
  }

private:
  kj::ArrayOutputStream output_;
  std::span<const deferred_string> strings_;
};

/// Such a field stays unset, because a leader that does not know it does not know its default.
bool repeats_default_text(const property& what, std::optional<std::string_view> given) {
  if (!given || !what.type().isText()) return false;
  const auto proto = what.path.back().getProto();
  const auto text = proto.getSlot().getDefaultValue().getText();
  return text.size() > 0 && *given == text.cStr() &&
         proto.getDiscriminantValue() == capnp::schema::Field::NO_DISCRIMINANT;
}

/// Fills one message. Throws `json_error` at the first mistake.
class message_filler {
public:
  message_filler(const parsed_params& source, std::string_view calling_job)
      : source_(source), calling_job_(calling_job) {}

  std::int64_t take_wait(member_list& params) {
    std::int64_t wait = 0;
    for (const std::string_view key : {"waitMs", wait_key}) {
      const auto found = std::ranges::find(params, key, &object_member::key);
      if (found == params.end()) continue;
      where_ = key;
      if (!found->value.is_null()) wait = integer<std::int64_t>(found->value);
      params.erase(found);
    }
    where_.clear();
    return wait;
  }

  void fill(DynamicStruct::Builder into, const object_shape& shape, const member_list& members,
            bool has_wait = false) {
    const auto outer = where_.size();
    absl::InlinedVector<const property*, 8> given;
    for (const auto& [key, value] : members) {
      const auto [found, is_base64] = find_key(shape, key);
      if (found == nullptr) unknown_key(shape, key, has_wait);
      const auto type = found->type();
      if (value.is_null() && !type.isVoid()) continue;
      enter(key);
      for (const auto* other : given)
        if (exclude_each_other(*found, *other))
          invalid(
              formatted("this field conflicts with \"{}\"; remove one of the two", other->name));
      given.push_back(found);
      const target field{owner_of(into, *found), found->path.back()};
      if (!repeats_default_text(*found, source_.string_of(value)))
        put(field, type, *found, value, is_base64);
      where_.resize(outer);
    }
    for (const auto& one : shape.properties) {
      if (one.lists_zeroes) list_zeroes(into, one, given);
      if (one.omission_mark && !std::ranges::contains(given, &one))
        into.set(*one.omission_mark, capnp::Text::Reader{""});
      if (is_set_by_task(one, members, given)) into.set(one.path.back(), true);
      if (!one.is_required || std::find(given.begin(), given.end(), &one) != given.end()) continue;
      enter(one.name);
      invalid("this field is required");
    }
  }

  /// Returns the flat message. Only this has the long strings; the builder does not.
  [[nodiscard]] blob finish(capnp::MessageBuilder& message) const {
    const auto segments = message.getSegmentsForOutput();
    const auto size = capnp::computeSerializedSizeInWords(segments) * sizeof(capnp::word);
    if (size > max_json_message_bytes)
      exceed_limit("bytes after encoding", max_json_message_bytes, size);
    return blob::filled(size, [&](std::span<char> bytes) {
      splicing_output output{bytes, deferred_};
      capnp::writeMessage(output, segments);
    });
  }

private:
  void enter(std::string_view key) {
    if (!where_.empty()) where_ += '.';
    where_ += key;
  }
  [[noreturn]] void invalid(const std::string& reason) const {
    throw json_error{"invalid_value", formatted("{}: {}", where_, reason), where_};
  }
  [[noreturn]] void expected(const std::string& what) const { invalid("expected " + what); }
  [[nodiscard]] std::string_view string_of(json_value value) const {
    if (const auto text = source_.string_of(value)) return *text;
    expected("a string");
  }

  [[noreturn]] void unknown_key(const object_shape& shape, std::string_view key,
                                bool has_wait) const {
    auto names = names_in(shape.properties);
    if (has_wait) names.emplace_back(wait_key);
    const auto shown = quoted_excerpt(key);
    throw json_error{"unknown_field",
                     formatted("{}unknown field {}; {}", where_.empty() ? "" : where_ + ": ", shown,
                               suggestion(snake_case(key), names)),
                     (where_.empty() ? "" : where_ + ".") + shown.substr(1, shown.size() - 2)};
  }

  /// Returns the property, and whether the key asks for base64.
  static std::pair<const property*, bool> find_key(const object_shape& shape,
                                                   std::string_view key) {
    if (const auto* exact = find_name(shape.properties, key)) return {exact, false};
    auto name = snake_case(key);
    if (const auto* found = find_name(shape.properties, name)) return {found, false};
    if (!name.ends_with(base64_suffix)) return {nullptr, false};
    name.resize(name.size() - base64_suffix.size());
    const auto* found = find_name(shape.properties, name);
    return {found != nullptr && found->is_data ? found : nullptr, true};
  }

  /// Returns the struct that has the property's field, and creates the inline structs on the way.
  DynamicStruct::Builder owner_of(DynamicStruct::Builder owner, const property& what) {
    for (auto step = what.path.begin(); step + 1 != what.path.end(); ++step) {
      const bool exists = owner.has(*step);
      if (!exists) allocate(bytes_of(step->getType()));
      owner = (exists ? owner.get(*step) : owner.init(*step)).as<DynamicStruct>();
    }
    return owner;
  }

  [[nodiscard]] bool is_set_by_task(const property& flag, const member_list& members,
                                    const absl::InlinedVector<const property*, 8>& given) const {
    if (!flag.set_by_task_unless || calling_job_.empty()) return false;
    const auto job = std::ranges::find(members, std::string_view{"job"}, &object_member::key);
    return job != members.end() && source_.string_of(job->value) == calling_job_ &&
           std::ranges::none_of(given, [&](const property* field) {
             return std::ranges::contains(*flag.set_by_task_unless, field->name);
           });
  }

  /// Adds to `list` the enumerant of each given field that is zero or empty.
  void list_zeroes(DynamicStruct::Builder into, const property& list,
                   const absl::InlinedVector<const property*, 8>& given) {
    auto owner = owner_of(into, list);
    std::vector<std::uint16_t> numbers;
    for (const auto element : owner.asReader().get(list.path.back()).as<DynamicList>())
      numbers.push_back(element.as<capnp::DynamicEnum>().getRaw());
    for (const auto* field : given) {
      const auto* named = find_name(list.values, field->name);
      if (named == nullptr) continue;
      const auto holder = owner_of(into, *field).asReader();
      const bool is_zero = field->type().isText()
                               ? holder.get(field->path.back()).as<capnp::Text>().size() == 0
                               : !holder.has(field->path.back(), capnp::HasMode::NON_DEFAULT);
      if (is_zero) numbers.push_back(static_cast<std::uint16_t>(named - list.values.data()));
    }
    const auto schema = list.type().asList().getElementType().asEnum();
    auto all =
        owner.init(list.path.back(), static_cast<unsigned>(numbers.size())).as<DynamicList>();
    for (unsigned i = 0; i < all.size(); ++i)
      all.set(i, capnp::DynamicEnum{schema, numbers[i]});
  }

  /// `{}` can stand for a large struct, so the size of the JSON does not bound that of the message.
  void allocate(std::size_t bytes) {
    allocated_ += bytes;
    if (allocated_ > max_json_message_bytes)
      exceed_limit("bytes after encoding", max_json_message_bytes, allocated_);
  }

  void put(target into, capnp::Type type, const property& what, json_value value, bool is_base64) {
    if (type.isList()) return put_list(into, type.asList(), what, value, is_base64);
    if (type.isStruct()) {
      if (!into.is_element()) allocate(bytes_of(type));
      const auto object = value_as<simdjson::dom::object>(value);
      if (!object) expected("an object");
      return fill(into.init_struct(), *what.object, members_of(*object));
    }
    if (!type.isText() && !type.isData()) return into.set(scalar(type, what, value));
    const auto text = string_of(value);
    allocate(text.size() + sizeof(capnp::word));
    if (text.size() >= min_referenced_string_bytes && (type.isText() || !is_base64))
      return deferred_.push_back({into.init_bytes(static_cast<unsigned>(text.size())), text});
    if (type.isText()) return into.set(capnp::Text::Reader{text.data(), text.size()});
    const auto set_data = [&into](std::string_view bytes) {
      into.set(capnp::Data::Reader{kj::arrayPtr(bytes.data(), bytes.size()).asBytes()});
    };
    if (!is_base64) return set_data(text);
    const auto decoded = from_base64(text);
    if (!decoded) expected("base64");
    set_data(*decoded);
  }

  void put_list(target into, capnp::ListSchema type, const property& what, json_value values,
                bool is_base64) {
    const auto array = value_as<simdjson::dom::array>(values);
    if (!array) expected("an array");
    allocate(array->size() * bytes_of(type.getElementType()));
    auto list = into.init_list(static_cast<unsigned>(array->size()));
    const auto outer = where_.size();
    unsigned index = 0;
    for (const auto element : *array) {
      where_ += "[" + std::to_string(index) + "]";
      put({list, index++}, type.getElementType(), what, element, is_base64);
      where_.resize(outer);
    }
  }

  DynamicValue::Reader scalar(capnp::Type type, const property& what, json_value value) const {
    if (what.values.empty() || value.is_number()) return unnamed_scalar(type, value);
    const auto name = string_of(value);
    const auto* found = find_name(what.values, name);
    if (found == nullptr) found = find_name(what.values, snake_case(name));
    if (found == nullptr)
      invalid(formatted("unknown value {}; {}", quoted_excerpt(name),
                        suggestion(name, names_in(what.values))));
    const auto number = static_cast<std::uint16_t>(found - what.values.data());
    if (type.isEnum()) return capnp::DynamicEnum{type.asEnum(), number};
    return number;
  }

  DynamicValue::Reader unnamed_scalar(capnp::Type type, json_value value) const {
    using kind = capnp::schema::Type;
    switch (type.which()) {
    case kind::BOOL:
      if (const auto truth = value_as<bool>(value)) return *truth;
      expected("true or false");
    case kind::INT8:
      return integer<std::int8_t>(value);
    case kind::INT16:
      return integer<std::int16_t>(value);
    case kind::INT32:
      return integer<std::int32_t>(value);
    case kind::INT64:
      return integer<std::int64_t>(value);
    case kind::UINT8:
      return integer<std::uint8_t>(value);
    case kind::UINT16:
      return integer<std::uint16_t>(value);
    case kind::UINT32:
      return integer<std::uint32_t>(value);
    case kind::UINT64:
      return integer<std::uint64_t>(value);
    case kind::FLOAT32:
      return real(value, std::numeric_limits<float>::max());
    case kind::FLOAT64:
      return real(value, std::numeric_limits<double>::max());
    case kind::ENUM:
      return capnp::DynamicEnum{type.asEnum(), integer<std::uint16_t>(value)};
    default:
      if (!value.is_null()) expected("null");
      return capnp::VOID;
    }
  }

  /// Accepts a number, or a string with a decimal number.
  template <class Integer>
  Integer integer(json_value value) const {
    if (const auto natural = value_as<std::uint64_t>(value)) {
      if (std::in_range<Integer>(*natural)) return static_cast<Integer>(*natural);
    } else if (const auto negative = value_as<std::int64_t>(value)) {
      if (std::in_range<Integer>(*negative)) return static_cast<Integer>(*negative);
    } else if (const auto text = source_.string_of(value)) {
      if (const auto number = parse_number<Integer>(*text)) return *number;
    } else if (const auto whole = value_as<double>(value).and_then(json_whole_number)) {
      if (std::in_range<Integer>(*whole)) return static_cast<Integer>(*whole);
    }
    expected(formatted("an integer from {} to {}", std::numeric_limits<Integer>::min(),
                       std::numeric_limits<Integer>::max()));
  }

  double real(json_value value, double largest) const {
    if (const auto text = source_.string_of(value)) {
      if (*text == "NaN") return std::numeric_limits<double>::quiet_NaN();
      if (*text == "Infinity") return std::numeric_limits<double>::infinity();
      if (*text == "-Infinity") return -std::numeric_limits<double>::infinity();
    }
    const auto number = value_as<double>(value);
    if (!number) expected("a number");
    if (std::abs(*number) > largest)
      invalid("the number is too large for its field; use a smaller one");
    return *number;
  }

  const parsed_params& source_;
  const std::string_view calling_job_;
  std::vector<deferred_string> deferred_;
  std::string where_;          ///< The path of the current value, such as `locks[0].path`.
  std::size_t allocated_ = 0;  ///< An estimate of the message's size so far.
};

void set_options(DynamicStruct::Builder params, const options_shape& shape,
                 std::uint64_t request_id, std::int64_t wait_ms, bool is_retry) {
  auto options = params.init(shape.parameter).as<DynamicStruct>();
  options.set(shape.request_id, request_id);
  options.set(shape.timeout_ms, wait_ms);
  if (shape.detached) options.set(*shape.detached, true);
  if (is_retry && shape.takes_back) options.set(*shape.takes_back, true);
}

}  // namespace

std::string quoted_excerpt(std::string_view text) {
  constexpr std::size_t shown = 80;
  std::string excerpt{text.substr(0, shown)};
  std::replace_if(excerpt.begin(), excerpt.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  return '"' + excerpt + (text.size() > shown ? "...\"" : "\"");
}

std::string suggestion(std::string_view wrong, const std::vector<std::string>& known) {
  if (known.empty()) return "none is expected here, so remove it";
  if (const auto meant = nearest(wrong, known); !meant.empty())
    return formatted("did you mean \"{}\"?", meant);
  return "expected one of " + joined(known, ", ");
}

result<encoded_params, json_error> encode_params(const method_shape& method, std::string_view text,
                                                 std::uint64_t request_id, bool is_retry,
                                                 std::string_view calling_job) {
  try {
    const parsed_params parsed{text};
    auto params = members_of(parsed.root());
    message_filler filler{parsed, calling_job};
    const auto wait_ms = method.has_wait ? filler.take_wait(params) : 0;
    std::array<capnp::word, 128> scratch{};
    capnp::MallocMessageBuilder message{kj::arrayPtr(scratch.data(), scratch.size())};
    auto root = message.initRoot<DynamicStruct>(method.params.schema);
    filler.fill(root, method.params, params, method.has_wait);
    if (method.options) set_options(root, *method.options, request_id, wait_ms, is_retry);
    return encoded_params{filler.finish(message), wait_ms};
  } catch (const json_error& error) {
    return error;
  } catch (const kj::Exception& error) {
    return json_error{"invalid_value", formatted("the parameters do not fit the recipe's schema: "
                                                 "{}; compare them with the method's fields",
                                                 quoted_excerpt(error.getDescription().cStr()))};
  }
}

}  // namespace troupe::sdk::json
