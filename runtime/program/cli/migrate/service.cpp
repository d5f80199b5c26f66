#include "runtime/program/cli/migrate/service.hpp"

#include <grp.h>
#include <pwd.h>

#include <map>
#include <string_view>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/zookeeper_package.hpp"

namespace troupe::cli::migrate {
namespace {

/// Returns one word of a setting. systemd expands `%` everywhere, and `$` in a command's arguments.
std::string unit_word(const std::string& text, bool is_argument = false) {
  std::string word;
  for (const char character : text) {
    if (character == '%' || (is_argument && character == '$')) word += character;
    if (character == '"' || character == '\\' || character == '\n') word += '\\';
    word += character == '\n' ? 'n' : character;
  }
  return text.find_first_of(" \t\r\n\"'\\") == std::string::npos ? word : '"' + word + '"';
}

/// ProtectSystem would make a directory such as /usr/local/zookeeper/data read-only.
std::string access_lines(const service& unit) {
  std::string lines = "ReadWritePaths=";
  for (const auto& directory : unit.writable)
    lines += (lines.ends_with('=') ? "" : " ") + unit_word('-' + directory);
  lines += '\n';
  if (unit.krb5_config)
    lines += "Environment=" + unit_word("KRB5_CONFIG=" + *unit.krb5_config) + '\n';
  return lines;
}

std::string mount_lines(const service& unit) {
  std::string lines;
  for (const auto& directory : unit.writable)
    lines += "RequiresMountsFor=" + unit_word(directory) + '\n';
  return lines;
}

}  // namespace

std::string service::user_name() const {
  const auto* const entry = ::getpwuid(user);
  return entry != nullptr ? entry->pw_name : std::to_string(user);
}

std::string service::group_name() const {
  const auto* const entry = ::getgrgid(group);
  return entry != nullptr ? entry->gr_name : std::to_string(group);
}

bool service::needs_surviving_user() const {
  return user_name() == zookeeper_user && has_zookeeper_package();
}

std::string unit_text(const service& unit) {
  const std::map<std::string_view, std::string> replacements{
      {"Description",
       "Description=Troupe coordination service, migrated from ZooKeeper\n" + mount_lines(unit)},
      {"User", "User=" + (unit.needs_surviving_user() ? surviving_user : unit.user_name()) + '\n'},
      {"StateDirectory", ""},
      {"StateDirectoryMode", ""},
      {"Group", "Group=" + unit.group_name() + '\n'},
      {"WorkingDirectory", access_lines(unit)},
      {"ExecStart", formatted("ExecStart={} run {}\n", unit_word(unit.program),
                              unit_word(unit.directory + '/' + deployment_file, true))}};
  std::string_view packaged = packaged_unit;
  packaged.remove_prefix(packaged.find("[Unit]"));
  packaged.remove_suffix(1);  // The last line end.
  std::string text = "# Written by `troupe migrate`.\n\n";
  for (const auto line : split(packaged, "\n")) {
    const auto replacement = replacements.find(line.substr(0, line.find('=')));
    text += replacement != replacements.end() ? replacement->second : std::string{line} + '\n';
  }
  return text;
}

}  // namespace troupe::cli::migrate
