#include "codec/job_changes.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include <capnp/dynamic.h>
#include <capnp/message.h>

#include <troupe/base/text.hpp>
#include <troupe/config/scalars.hpp>

#include "codec/job_keys.hpp"
#include "codec/job_reader.hpp"

namespace scheduler {
namespace {

using dynamic_value = capnp::DynamicValue;

/// The fields with texts that the log may show. A new field stays hidden until it is listed here.
constexpr auto fields_with_public_text = std::to_array<std::string_view>(
    {"apart", "eachOf", "follows", "job", "jobSet", "labels", "near", "pool", "queue", "receiver",
     "schedule", "skipDates", "spread", "topic", "upstream", "zone"});

std::string number_in_log(std::string_view field, std::int64_t number) {
  if (is_duration_field(field))
    return troupe::config::format_duration(std::chrono::milliseconds{number});
  const auto words = words_for(field);
  const auto index = static_cast<std::size_t>(number);
  return index < words.size() ? words[index] : std::to_string(number);
}

std::optional<std::string> value_in_log(std::string_view field, dynamic_value::Reader value) {
  constexpr std::size_t max_bytes = 100;
  const auto type = value.getType();
  if (type == dynamic_value::BOOL) return value.as<bool>() ? "true" : "false";
  if (type == dynamic_value::ENUM)
    return number_in_log(field, value.as<capnp::DynamicEnum>().getRaw());
  if (type == dynamic_value::INT || type == dynamic_value::UINT)
    return number_in_log(field, value.as<std::int64_t>());
  if (std::ranges::count(fields_with_public_text, field) == 0) return std::nullopt;
  std::string text;
  if (type == dynamic_value::TEXT) text = value.as<capnp::Text>().cStr();
  if (type == dynamic_value::LIST)
    text = troupe::joined(value.as<capnp::List<capnp::Text>>(), ", ");
  if (text.size() > max_bytes) return std::string{troupe::utf8_prefix(text, max_bytes)} + "...";
  return text.empty() ? "none" : text;
}

class change_list {
public:
  void add(const std::string& change) {
    if (++count_ <= max_changes) text_ += (text_.empty() ? "" : "; ") + change;
  }

  /// Leaves out a job's tasks.
  void add_fields(const std::string& prefix, capnp::DynamicStruct::Reader before,
                  capnp::DynamicStruct::Reader after) {
    const std::string_view structure = before.getSchema().getShortDisplayName().cStr();
    for (const auto field : before.getSchema().getFields()) {
      const std::string_view name = field.getProto().getName().cStr();
      if (name == "tasks") continue;
      const auto key = prefix + standard_key(structure, name);
      if (field.getType().isStruct()) {
        add_fields(name == "demand" ? prefix : key + ".",
                   before.get(field).as<capnp::DynamicStruct>(),
                   after.get(field).as<capnp::DynamicStruct>());
      } else if (kj::str(before.get(field)) != kj::str(after.get(field))) {
        const auto old_text = value_in_log(name, before.get(field));
        const auto new_text = value_in_log(name, after.get(field));
        add(key + (old_text && new_text ? troupe::formatted(": {} -> {}", *old_text, *new_text)
                                        : " changed"));
      }
    }
  }

  [[nodiscard]] std::string text() const {
    if (count_ == 0) return "the order of the tasks changed";
    if (count_ <= max_changes) return text_;
    return troupe::formatted("{}; and {} more", text_, count_ - max_changes);
  }

private:
  static constexpr std::size_t max_changes = 20;

  std::string text_;
  std::size_t count_ = 0;
};

}  // namespace

std::string describe_changes(const job_definition& before, const job_definition& after) {
  capnp::MallocMessageBuilder old_message, new_message;
  put(before, old_message.initRoot<wire::Job>());
  put(after, new_message.initRoot<wire::Job>());
  const auto old_job = old_message.getRoot<wire::Job>().asReader();
  const auto new_job = new_message.getRoot<wire::Job>().asReader();
  change_list changes;
  changes.add_fields("", old_job, new_job);
  std::map<std::string, unsigned> unmatched;
  for (unsigned i = 0; i < before.tasks.size(); ++i)
    unmatched.emplace(before.tasks[i].name, i);
  for (unsigned i = 0; i < after.tasks.size(); ++i) {
    const auto subject = "task " + after.tasks[i].name;
    const auto old = unmatched.extract(after.tasks[i].name);
    if (!old)
      changes.add(subject + " added");
    else if (before.tasks[old.mapped()] != after.tasks[i])
      changes.add_fields(subject + ": ", old_job.getTasks()[old.mapped()], new_job.getTasks()[i]);
  }
  for (const auto& [name, position] : unmatched)
    changes.add(troupe::formatted("task {} removed", name));
  return changes.text();
}

}  // namespace scheduler
