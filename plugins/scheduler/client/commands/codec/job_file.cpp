#include "client/commands/codec/job_file.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <capnp/dynamic.h>
#include <schemas/scheduler.capnp.h>
#include <yaml-cpp/yaml.h>

#include <troupe/base/masked_url.hpp>
#include <troupe/base/quantities.hpp>
#include <troupe/base/text.hpp>
#include <troupe/config/scalars.hpp>
#include <troupe/sdk/component_type.hpp>

#include "client/codec/message_bytes.hpp"
#include "client/commands/foreign_formats.hpp"
#include "client/commands/refused_values.hpp"
#include "client/commands/yaml_documents.hpp"
#include "codec/job_keys.hpp"
#include "core/cron/firing.hpp"

namespace troupe::cli {
namespace {

using scheduler::is_duration_field;
using scheduler::names_field;
using scheduler::standard_key;
using scheduler::words_for;
using config::located_value;
using kind = capnp::schema::Type;

/// Makes `fire_once`, `FIRE-ONCE` and `FireOnce` equal.
std::string folded_word(std::string_view word) {
  std::string folded;
  for (const char c : word)
    if (c != '_' && c != '-' && c != ' ') folded += ascii::to_lower(c);
  return folded;
}

struct range {
  std::int64_t least, most;
};
template <class T>
constexpr range range_of() {
  return {std::numeric_limits<T>::min(), std::numeric_limits<T>::max()};
}
/// Of the kinds of numbers that the schema of jobs has.
range range_of(kind::Which which) {
  if (which == kind::UINT8) return range_of<std::uint8_t>();
  if (which == kind::UINT32) return range_of<std::uint32_t>();
  if (which == kind::INT32) return range_of<std::int32_t>();
  return range_of<std::int64_t>();
}

std::string_view name_of(capnp::StructSchema schema) { return schema.getShortDisplayName().cStr(); }
std::string_view name_of(capnp::StructSchema::Field field) {
  return field.getProto().getName().cStr();
}

/// The fields that a mapping can set. A task's mapping may also hold the keys of its `demand`.
std::vector<capnp::StructSchema::Field> fields_of(capnp::StructSchema schema) {
  std::vector<capnp::StructSchema::Field> fields;
  for (const auto field : schema.getFields())
    fields.push_back(field);
  if (schema == capnp::Schema::from<scheduler::wire::Task>())
    for (const auto field : capnp::Schema::from<scheduler::wire::Demand>().getFields())
      fields.push_back(field);
  return fields;
}

constexpr std::string_view base64_suffix = "_base64";

bool is_key_of_field(std::string_view key, capnp::StructSchema::Field field) {
  if (key.ends_with(base64_suffix) && field.getType().isData())
    key.remove_suffix(base64_suffix.size());
  return names_field(key, name_of(field.getContainingStruct()), name_of(field));
}

bool is_key_of_task(std::string_view key) {
  return std::ranges::any_of(fields_of(capnp::Schema::from<scheduler::wire::Task>()),
                             [&](const auto& field) { return is_key_of_field(key, field); });
}

/// Puts values of a file where the schema wants them, and reports all that do not fit.
class filler {
public:
  explicit filler(config::report& errors) : errors_(errors) {}

  void fill(capnp::DynamicStruct::Builder into, const located_value& from) {
    seen_keys seen;
    fill(into, from, seen);
  }

private:
  /// The key that has set each field of one struct, by the field's name.
  using seen_keys = std::map<std::string_view, std::string>;

  void fill(capnp::DynamicStruct::Builder into, const located_value& from, seen_keys& seen) {
    if (!expect(from, located_value::shape::mapping)) return;
    const auto fields = fields_of(into.getSchema());
    for (const auto& entry : from.entries) {
      const auto field = std::find_if(fields.begin(), fields.end(), [&](const auto& one) {
        return is_key_of_field(entry.key.text, one);
      });
      if (field == fields.end()) {
        unknown(fields, entry.key);
      } else if (const auto [first, is_new] = seen.emplace(name_of(*field), entry.key.text);
                 !is_new) {
        errors_.error(entry.key.where,
                      formatted("{} sets the same field as {} above",
                                config::quoted(entry.key.text), config::quoted(first->second)),
                      "remove one of them");
      } else if (entry.value.is_null()) {
        continue;
      } else if (field->getType().which() == kind::STRUCT) {
        fill(into.get(*field).as<capnp::DynamicStruct>(), entry.value, seen);
      } else if (field->getContainingStruct() != into.getSchema()) {
        put(into.get("demand").as<capnp::DynamicStruct>(), *field, entry);
      } else {
        put(into, *field, entry);
      }
    }
  }

  bool expect(const located_value& value, located_value::shape wanted) {
    if (value.kind == wanted && !value.broken) return true;
    if (!value.broken)
      errors_.error(value.where, formatted("expected {}, found {}", config::describe(wanted),
                                           config::describe(value.kind)));
    return false;
  }

  void unknown(const std::vector<capnp::StructSchema::Field>& fields,
               const config::located_text& key) {
    const auto message = formatted("there is no field {} here", config::quoted(key.text));
    if (name_of(fields.front().getContainingStruct()) == "Job" && is_key_of_task(key.text)) {
      errors_.error(key.where, message, "it belongs to a task; move it to an entry under `tasks:`");
      return;
    }
    if (const auto hint = foreign_key_hint(key.text); !hint.empty()) {
      errors_.error(key.where, message, hint);
      return;
    }
    std::vector<std::string> names, old_names;
    for (const auto field : fields) {
      if (is_retired_job_field(name_of(field))) continue;
      names.push_back(standard_key(name_of(field.getContainingStruct()), name_of(field)));
      old_names.emplace_back(name_of(field));
    }
    auto meant = sdk::nearest(key.text, names);
    if (meant.empty()) meant = sdk::nearest(key.text, old_names);
    errors_.error(key.where, message,
                  meant.empty() ? "the valid fields are " + config::all_of(names)
                                : formatted("did you mean {}?", config::quoted(meant)));
  }

  void put(capnp::DynamicStruct::Builder into, capnp::StructSchema::Field field,
           const config::located_entry& entry) {
    const auto& value = entry.value;
    const auto type = field.getType();
    if (type.which() == kind::LIST) return put_list(into, field, value);
    if (!expect(value, located_value::shape::scalar)) return;
    if (const auto refused = check_job_value(name_of(field), value.text))
      errors_.error(value.where, refused->message, refused->hint);
    if (type.which() == kind::TEXT)
      return into.set(field, capnp::Text::Reader{value.text.c_str(), value.text.size()});
    if (entry.key.text.ends_with(base64_suffix)) return put_base64(into, field, value);
    if (type.which() == kind::DATA) return into.set(field, bytes_of(value.text));
    if (type.which() == kind::BOOL) {
      if (const auto got = checked(value, config::parse_boolean(value.text))) into.set(field, *got);
      return;
    }
    const auto got = is_duration_field(name_of(field))
                         ? duration(value, entry.key.text == name_of(field))
                         : number(value, field);
    if (got && type.isEnum())
      into.set(field, capnp::DynamicEnum{type.asEnum(), static_cast<std::uint16_t>(*got)});
    else if (got)
      into.set(field, *got);
  }

  void put_base64(capnp::DynamicStruct::Builder into, capnp::StructSchema::Field field,
                  const located_value& value) {
    const auto bytes = from_base64(value.text);
    if (!bytes)
      errors_.error(value.where, "this is not base64", "for text, remove _base64 from the key");
    into.set(field, bytes_of(bytes.value_or("")));
  }

  /// A bare number is milliseconds only under a key that says so, such as `backoffMs`.
  std::optional<std::int64_t> duration(const located_value& value, bool key_has_unit) {
    const auto with_unit = read_duration(value.text, bare_number::only_zero);
    if (with_unit) return std::chrono::ceil<milliseconds>(*with_unit).count();
    const auto bare = config::parse_integer(value.text).value;
    if (bare && key_has_unit) return bare;
    errors_.error(value.where,
                  formatted("{} {}", config::quoted(value.text),
                            bare ? "has no unit" : with_unit.error().reason),
                  with_unit.error().hint.empty() ? "write a smaller value"
                                                 : with_unit.error().hint);
    return std::nullopt;
  }

  void put_list(capnp::DynamicStruct::Builder into, capnp::StructSchema::Field field,
                const located_value& value) {
    const auto element = field.getType().asList().getElementType();
    const bool amounts = element.which() == kind::STRUCT &&
                         element.asStruct() == capnp::Schema::from<scheduler::wire::Amount>();
    if (amounts) return put_amounts(into, field, value);
    if (name_of(field) == "env") return put_variables(into, field, value);
    if (element.which() == kind::TEXT && value.is_scalar())  // a list of one name
      return into.init(field, 1).as<capnp::DynamicList>().set(0, value.text.c_str());
    if (!expect(value, located_value::shape::sequence)) return;
    const auto size = static_cast<unsigned>(value.items.size());
    auto list = into.init(field, size).as<capnp::DynamicList>();
    for (unsigned i = 0; i < size; ++i) {
      if (element.which() == kind::STRUCT)
        fill(list[i].as<capnp::DynamicStruct>(), value.items[i]);
      else if (expect(value.items[i], located_value::shape::scalar))
        list.set(i, value.items[i].text.c_str());
    }
  }

  /// `{ cpu: 2 }` is a list of names and amounts.
  void put_amounts(capnp::DynamicStruct::Builder into, capnp::StructSchema::Field field,
                   const located_value& value) {
    if (!expect(value, located_value::shape::mapping)) return;
    auto list = into.init(field, static_cast<unsigned>(value.entries.size()))
                    .as<capnp::List<scheduler::wire::Amount>>();
    for (unsigned i = 0; i < list.size(); ++i) {
      const auto& [name, amount] = value.entries[i];
      list[i].setName(name.text.c_str());
      if (!expect(amount, located_value::shape::scalar)) continue;
      if (const auto got = checked(amount, config::parse_integer(amount.text)))
        list[i].setAmount(*got);
    }
  }

  /// `{ STAGE: prod }` is a list of names and values. A number or a boolean keeps its spelling.
  void put_variables(capnp::DynamicStruct::Builder into, capnp::StructSchema::Field field,
                     const located_value& value) {
    if (!expect(value, located_value::shape::mapping)) return;
    auto list = into.init(field, static_cast<unsigned>(value.entries.size()))
                    .as<capnp::List<scheduler::wire::Variable>>();
    for (unsigned i = 0; i < list.size(); ++i) {
      const auto& [name, text] = value.entries[i];
      list[i].setName(capnp::Text::Reader{name.text.c_str(), name.text.size()});
      if (text.is_null() && !text.broken)
        errors_.error(name.where,
                      formatted("the variable {} has no value", config::quoted(name.text)),
                      "write NAME: VALUE, or NAME: \"\" for an empty value");
      else if (expect(text, located_value::shape::scalar))
        list[i].setValue(capnp::Text::Reader{text.text.c_str(), text.text.size()});
    }
  }

  std::optional<std::int64_t> number(const located_value& value, capnp::StructSchema::Field field) {
    const auto words = words_for(field.getProto().getName().cStr());
    for (std::size_t i = 0; i < words.size(); ++i)
      if (folded_word(value.text) == folded_word(words[i]) || value.text == std::to_string(i))
        return static_cast<std::int64_t>(i);
    if (!words.empty()) {
      errors_.error(value.where, formatted("{} is not {}", config::quoted(value.text),
                                           config::one_of(std::vector<std::string>{words.begin(),
                                                                                   words.end()})));
      return std::nullopt;
    }
    const auto got = checked(value, config::parse_integer(value.text));
    const auto [least, most] = name_of(field) == "backlog" ? range{0, scheduler::max_backlog}
                                                           : range_of(field.getType().which());
    if (!got || (*got >= least && *got <= most)) return got;
    errors_.error(value.where, formatted("{} is not between {} and {}", value.text, least, most));
    return std::nullopt;
  }

  template <class T>
  std::optional<T> checked(const located_value& value, const config::parsed<T>& got) {
    if (!got.value) errors_.error(value.where, got.problem.message, got.problem.hint);
    return got.value;
  }

  config::report& errors_;
};

nlohmann::ordered_json json_of(capnp::DynamicStruct::Reader from);

nlohmann::ordered_json json_of(capnp::DynamicList::Reader list) {
  auto all = nlohmann::ordered_json::array();
  for (const auto one : list)
    all.push_back(one.getType() == capnp::DynamicValue::TEXT
                      ? nlohmann::ordered_json(text_of(one.as<capnp::Text>()))
                      : json_of(one.as<capnp::DynamicStruct>()));
  return all;
}

nlohmann::ordered_json amounts_of(capnp::List<scheduler::wire::Amount>::Reader list) {
  auto all = nlohmann::ordered_json::object();
  for (const auto one : list)
    all[text_of(one.getName())] = one.getAmount();
  return all;
}

nlohmann::ordered_json variables_json(capnp::List<scheduler::wire::Variable>::Reader list) {
  auto all = nlohmann::ordered_json::object();
  for (const auto variable : list)
    all[text_of(variable.getName())] = text_of(variable.getValue());
  return all;
}

void put_bytes(nlohmann::ordered_json& into, const std::string& name, capnp::Data::Reader bytes) {
  if (!is_utf8(as_chars(bytes)))
    into[name + "_base64"] = to_base64(as_chars(bytes));
  else
    into[name] = text_of(bytes);
}

nlohmann::ordered_json json_of(capnp::StructSchema::Field field,
                               capnp::DynamicValue::Reader value) {
  const std::string_view name = field.getProto().getName().cStr();
  if (name == "needs" || name == "costs")
    return amounts_of(value.as<capnp::List<scheduler::wire::Amount>>());
  if (name == "env") return variables_json(value.as<capnp::List<scheduler::wire::Variable>>());
  switch (value.getType()) {
  case capnp::DynamicValue::TEXT:
    return text_of(value.as<capnp::Text>());
  case capnp::DynamicValue::BOOL:
    return value.as<bool>();
  case capnp::DynamicValue::LIST:
    return json_of(value.as<capnp::DynamicList>());
  case capnp::DynamicValue::STRUCT:
    return json_of(value.as<capnp::DynamicStruct>());
  default:
    break;
  }
  const auto words = words_for(name);
  const auto number = value.getType() == capnp::DynamicValue::ENUM
                          ? std::int64_t{value.as<capnp::DynamicEnum>().getRaw()}
                          : value.as<std::int64_t>();
  if (number >= 0 && static_cast<std::size_t>(number) < words.size())
    return words[static_cast<std::size_t>(number)];
  return number;
}

/// Whether it says no more than that it is there.
bool is_nothing(const nlohmann::ordered_json& value) {
  return value.is_string() ? value.get_ref<const std::string&>().empty()
                           : value.is_structured() && value.empty();
}

nlohmann::ordered_json json_of(capnp::DynamicStruct::Reader from) {
  auto all = nlohmann::ordered_json::object();
  for (const auto field : from.getSchema().getFields()) {
    if (!from.has(field, capnp::HasMode::NON_DEFAULT) || is_retired_job_field(name_of(field)))
      continue;
    const std::string name = field.getProto().getName().cStr();
    if (field.getType().which() == kind::DATA) {
      if (const auto bytes = from.get(field).as<capnp::Data>(); bytes.size() > 0)
        put_bytes(all, name, bytes);
    } else if (auto made = json_of(field, from.get(field)); !is_nothing(made)) {
      all[name] = std::move(made);
    }
  }
  return all;
}

/// Renames the keys that `json_of` has made of a struct, and moves those of `demand` into the task.
nlohmann::ordered_json with_standard_keys(const nlohmann::ordered_json& original,
                                          std::string_view structure) {
  auto renamed = nlohmann::ordered_json::object();
  for (const auto& [field, value] : original.items()) {
    if (field == "demand") {
      renamed.update(with_standard_keys(value, "Demand"));
      continue;
    }
    auto& shown = renamed[standard_key(structure, field)] = value;
    if (field == "tasks" || field == "errors") {
      for (auto& element : shown)
        element = with_standard_keys(element, field == "tasks" ? "Task" : "ErrorRule");
    } else if (is_duration_field(field)) {
      shown = config::format_duration(milliseconds{value.get<std::int64_t>()});
    }
  }
  return renamed;
}

void emit(YAML::Emitter& out, const nlohmann::ordered_json& value) {
  if (value.is_object()) {
    out << YAML::BeginMap;
    for (const auto& [name, one] : value.items()) {
      out << YAML::Key << name << YAML::Value;
      emit(out, one);
    }
    out << YAML::EndMap;
  } else if (value.is_array()) {
    out << YAML::BeginSeq;
    for (const auto& one : value)
      emit(out, one);
    out << YAML::EndSeq;
  } else if (value.is_string()) {
    out << value.get<std::string>();
  } else {
    out << value.dump();
  }
}

/// Returns the document's jobs. They are incomplete if this reports an error.
std::vector<job_file::entry> encode_jobs(located_value document, config::report& errors) {
  std::vector<job_file::entry> jobs;
  for (auto& tree : jobs_in_document(std::move(document))) {
    capnp::MallocMessageBuilder message;
    filler{errors}.fill(message.initRoot<scheduler::wire::Job>(), tree);
    const auto words = capnp::messageToFlatArray(message);
    const auto bytes = words.asChars();
    jobs.push_back({std::string(bytes.begin(), bytes.size()), std::move(tree)});
  }
  return jobs;
}

/// Reads an invalid document again behind empty lines, so that messages have the file's lines.
std::string errors_of_document(const std::string& name, const yaml_document& document) {
  config::report errors;
  const auto source =
      errors.add_source({name, std::string(document.lines_before, '\n').append(document.text)});
  if (auto tree = config::read_yaml(source, errors, job_file_limits))
    encode_jobs(std::move(*tree), errors);
  return errors.text();
}

}  // namespace

job_file read_job_file(const std::string& name, std::string text) {
  if (text.find('\n') == std::string::npos) std::ranges::replace(text, '\r', '\n');
  auto documents = parse_job_documents(text);
  if (!documents) return {{}, formatted("{}: error: {}\n", name, documents.error().message)};
  job_file file;
  std::size_t invalid = 0;
  for (auto& [source, tree] : *documents) {
    config::report errors;
    if (tree)
      for (auto& job : encode_jobs(std::move(*tree), errors))
        file.jobs.push_back(std::move(job));
    if (tree && errors.empty()) continue;
    file.errors += errors_of_document(name, source);
    if (++invalid < max_invalid_documents) continue;
    file.errors += formatted("{}: stopped after {} invalid documents\n", name, invalid);
    break;
  }
  if (!file.errors.empty()) file.jobs.clear();
  return file;
}

nlohmann::ordered_json show_job(std::string_view bytes, key_style style) {
  nlohmann::ordered_json made;
  if (!read_message<scheduler::wire::Job>(
          bytes, [&](scheduler::wire::Job::Reader job) { made = json_of(job); }))
    return nullptr;
  return style == key_style::standard ? with_standard_keys(made, "Job") : made;
}

std::string yaml_of(const nlohmann::ordered_json& job) {
  YAML::Emitter out;
  emit(out, job);
  return out.c_str();
}

std::string masked_yaml_of(nlohmann::ordered_json job) {
  const nlohmann::ordered_json::json_pointer webhook{"/on_failure/webhook"};
  if (!job.contains(webhook)) return yaml_of(job);
  const auto url = job.at(webhook).get<std::string>();
  const auto masked = masked_url(url);
  if (masked == url) return yaml_of(job);
  job.at(webhook) = masked;
  return "# The webhook's URL is masked. --json prints a job file with the whole URL.\n" +
         yaml_of(job);
}

}  // namespace troupe::cli
