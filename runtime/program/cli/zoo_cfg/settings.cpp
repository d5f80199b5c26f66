#include "runtime/program/cli/zoo_cfg/settings.hpp"

#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/zoo_cfg/text.hpp"

namespace troupe::cli::zoo_cfg {
namespace {

using config::quoted;

bool is_membership_key(std::string_view key) {
  const auto dot = key.find('.');
  const auto kind = key.substr(0, dot);
  return dot != std::string_view::npos && (kind == "server" || kind == "group" || kind == "weight");
}

std::optional<source_file> add_file(const std::string& name, std::string_view bytes,
                                    diagnostics& report) {
  auto text = normalise_text(bytes);
  const auto source = report.add_source(name, text ? *text : std::string{});
  if (text) return source_file{std::move(*text), source};
  report.error(whole_source(source), text.error().message);
  return std::nullopt;
}

std::optional<source_file> read_source(const machine& host, const std::string& path, place named_at,
                                       diagnostics& report) {
  const auto bytes = host.read(path);
  if (bytes) return add_file(path, *bytes, report);
  report.error(named_at, bytes.error().message,
               "Troupe needs this file to translate ZooKeeper's settings");
  return std::nullopt;
}

std::string value_hint(const property& setting, std::string otherwise) {
  if (setting.value.find('#') != std::string::npos) return "a comment needs a line of its own";
  if (setting.value.find_first_of("\"'") != std::string::npos) return "remove the quotes";
  return otherwise;
}

}  // namespace

settings::settings(const std::string& path, std::string_view bytes,
                   const translate_options& options, machine& host, diagnostics& report)
    : options_(options), host_(host), report_(report) {
  const auto file = add_file(path, bytes, report_);
  if (!file) return;
  source_ = file->source;
  const auto full_path = host_.absolute(path);
  add_jvm_flags(full_path.substr(0, full_path.rfind('/')));
  // As in ZooKeeper, the file overrides the flags.
  for (auto& definition : parse_properties(file->text, source_, report_))
    add(std::move(definition));
  add_dynamic_file();
}

bool settings::knows_working_directory() const {
  return options_.process && !options_.process->working_directory.empty();
}

std::string settings::absolute(const std::string& path) const {
  if (path.starts_with('/') || !knows_working_directory()) return host_.absolute(path);
  return host_.absolute(options_.process->working_directory + '/' + path);
}

std::optional<source_file> settings::read_file(const std::string& path, place named_at) {
  return read_source(host_, path, named_at, report_);
}

jvm_flags::file_reader settings::options_file_reader() const {
  return [this](const std::string& path) { return host_.read(absolute(path)); };
}

jvm_flags settings::configured_flags(const std::string& directory, diagnostics& report) const {
  jvm_flags flags{host_.variables(), options_file_reader(), report};
  flags.define("ZOOCFGDIR", directory);
  std::vector<std::string> scripts{directory + "/environment"};
  // Debian's service also reads /etc/default/zookeeper.
  if (constexpr std::string_view debian = "/zookeeper/conf"; directory.ends_with(debian))
    scripts.push_back(directory.substr(0, directory.size() - debian.size()) + "/default/zookeeper");
  scripts.insert(scripts.end(), {directory + "/zookeeper-env.sh", directory + "/java.env"});
  for (const auto& script : scripts) {
    // The system's /etc/environment is not ZooKeeper's.
    if (script == "/etc/environment" || !host_.exists(script)) continue;
    if (const auto file = read_source(host_, script, whole_file(), report))
      flags.read_script(file->text, file->source);
  }
  return flags;
}

void settings::add_jvm_flags(const std::string& directory) {
  const auto& process = options_.process;
  if (!process || !process->environment) {
    auto flags = configured_flags(directory, report_);
    if (process) {
      flags.set_arguments(process->arguments);
      report_.warning(whole_file(), "Troupe cannot read the running ZooKeeper's environment, where "
                                    "JDK_JAVA_OPTIONS may hold security settings; run this "
                                    "command as ZooKeeper's user or as root");
    }
    add_flags(std::move(flags));
    return;
  }
  // The start script has already put its own variables on the command line.
  auto variables = *process->environment;
  std::erase_if(variables, [](const auto& variable) { return !is_read_by_java(variable.first); });
  jvm_flags flags{std::move(variables), options_file_reader(), report_};
  flags.set_arguments(process->arguments);
  add_flags(std::move(flags));
  warn_about_inactive_flags(directory);
}

void settings::add_flags(jvm_flags flags) {
  for (auto& flag : flags.collect()) {
    auto& definition = flag.definition;
    const auto key = key_of_system_property(definition.key);
    if (key.empty()) continue;
    if (is_membership_key(key)) {
      report_.warning(definition.where,
                      formatted("{} has no effect on Troupe as a JVM flag; if it describes a "
                                "member, write it as {} beside the other server lines",
                                quoted(definition.key), quoted(key)));
      continue;
    }
    definition.key = key;
    if (flag.stray_in.empty()) {
      entries_[key] = {std::move(definition), flag.is_certain};
    } else {
      stray_flags_.push_back(std::move(flag));
    }
  }
}

/// A file may have been edited since ZooKeeper's start, or belong to a start script that is unused.
void settings::warn_about_inactive_flags(const std::string& directory) {
  diagnostics of_files;  // The files need not be valid, because the running JVM decides.
  of_files.add_source("zoo.cfg", {});
  std::map<std::string, jvm_flag> configured;
  for (auto& flag : configured_flags(directory, of_files).collect())
    if (auto key = key_of_system_property(flag.definition.key); !key.empty())
      configured[std::move(key)] = std::move(flag);
  for (const auto& [key, flag] : configured) {
    const auto running = entries_.find(key);
    if (running != entries_.end() &&
        (!flag.is_certain || running->second.definition.value == flag.definition.value))
      continue;
    report_.warning(
        whole_file(),
        formatted("{} in {} is not applied, because the running ZooKeeper was not started with "
                  "that value; if Troupe needs the setting, set {} in zoo.cfg",
                  quoted(flag.definition.key),
                  of_files.errors().source_at(flag.definition.where.source).name, quoted(key)));
  }
}

void settings::add(property definition) {
  definition.key = std::string{trim(definition.key)};
  definition.value = std::string{trim(definition.value)};
  const auto [found, is_new] = entries_.try_emplace(definition.key);
  const auto& earlier = found->second.definition;
  if (!is_new && earlier.value != definition.value) {
    report_.warning(
        earlier.where,
        formatted(
            "{} has no effect here, because line {} of {} sets it again; remove one of the two",
            quoted(earlier.key), definition.where.line,
            report_.errors().source_at(definition.where.source).name));
  }
  found->second = {std::move(definition)};
}

void settings::add_dynamic_file() {
  const auto dynamic = path("dynamicConfigFile");
  if (!dynamic) return;
  for (auto& [key, found] : entries_) {
    if (!is_membership_key(key)) continue;
    report_.error(found.definition.where, quoted(key) + " conflicts with dynamicConfigFile",
                  "keep all server, group and weight lines in the dynamic file");
  }
  const auto file = read_file(dynamic->value, dynamic->where);
  if (!file) return;
  for (auto& definition : parse_properties(file->text, file->source, report_)) {
    if (is_membership_key(definition.key)) {
      add(std::move(definition));
    } else if (definition.key != "version") {
      report_.error(definition.where, "a dynamic file has only server, group and weight lines",
                    "move this line to zoo.cfg");
    }
  }
}

const property* settings::use(entry& found) {
  if (!found.is_certain && !found.is_used) {
    report_.error(
        found.definition.where,
        quoted(found.definition.key) +
            " depends on a condition, a command or a variable that Troupe cannot evaluate",
        "Troupe never runs this file; write the flag literally and unconditionally, or set it in "
        "zoo.cfg");
  }
  found.is_used = true;
  return found.is_certain ? &found.definition : nullptr;
}

const property* settings::find(const std::string& key) {
  requested_.insert(key);
  const auto found = entries_.find(key);
  return found == entries_.end() ? nullptr : use(found->second);
}

std::vector<const property*> settings::with_prefix(const std::string& prefix) {
  requested_.insert(prefix + "1");
  std::vector<const property*> found;
  for (auto next = entries_.lower_bound(prefix);
       next != entries_.end() && next->first.starts_with(prefix); ++next)
    if (const auto* definition = use(next->second)) found.push_back(definition);
  return found;
}

std::optional<located<std::int64_t>> settings::number(const std::string& key, std::int64_t min,
                                                      std::int64_t max) {
  const auto* setting = find(key);
  if (setting == nullptr) return std::nullopt;
  const auto value = to_integer(setting->value);
  if (value && *value >= min && *value <= max) return {{*value, setting->where}};
  report_.error(setting->where, formatted("{} cannot be {}", key, quoted(setting->value)),
                value_hint(*setting, formatted("write a decimal number from {} to {}", min, max)));
  return std::nullopt;
}

std::optional<located<bool>> settings::boolean(const std::string& key) {
  const auto* setting = find(key);
  if (setting == nullptr) return std::nullopt;
  const auto value = lower_case(setting->value);
  if (value == "true" || value == "false") return {{value == "true", setting->where}};
  report_.error(setting->where, formatted("{} cannot be {}", key, quoted(setting->value)),
                value_hint(*setting, "write true or false"));
  return std::nullopt;
}

const property* settings::enabled(const std::string& key) {
  const auto setting = boolean(key);
  return setting && setting->value ? find(key) : nullptr;
}

std::optional<located<std::string>> settings::path(const std::string& key) {
  const auto* setting = find(key);
  if (setting == nullptr) return std::nullopt;
  const auto& value = setting->value;
  if (value.empty()) {
    report_.error(setting->where, key + " is empty", "write a path as its value");
    return std::nullopt;
  }
  const auto full_path = absolute(value);
  if (!value.starts_with('/') && !knows_working_directory()) {
    report_.warning(
        setting->where,
        formatted("{} is a relative path and means {}; write the absolute path that ZooKeeper uses",
                  key, quoted(full_path)));
  }
  if (value.find_first_of("#\"$") != std::string::npos) {
    report_.warning(setting->where,
                    key + " is taken literally, as in ZooKeeper: #, quotes and $ are part of the "
                          "path; remove them unless they belong to it");
  }
  return {{full_path, setting->where}};
}

std::vector<const jvm_flag*> settings::stray_flags() const {
  std::vector<const jvm_flag*> found;
  for (const auto& flag : stray_flags_) {
    const auto applied = entries_.find(flag.definition.key);
    if (applied == entries_.end() || applied->second.definition.value != flag.definition.value)
      found.push_back(&flag);
  }
  return found;
}

std::vector<const property*> settings::unused() const {
  std::vector<const property*> found;
  for (const auto& [key, candidate] : entries_)
    if (!candidate.is_used) found.push_back(&candidate.definition);
  return found;
}

}  // namespace troupe::cli::zoo_cfg
