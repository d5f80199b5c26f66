#include "runtime/program/cli/backup/support.hpp"

#include <ostream>
#include <stdexcept>
#include <vector>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/commands/times.hpp>

#include "runtime/program/cli/native_session.hpp"
#include "runtime/program/cli/security/client_options.hpp"
#include "runtime/program/cli/shell/acl_words.hpp"
#include "runtime/server/offline/backup_file.hpp"

namespace troupe::cli::backup {

argument_spec* add_file_name(command_spec& command, const std::string& name, std::string& into,
                             const std::string& help) {
  return command.add_option(name, into, help)->local_path()->check([](const std::string& word) {
    return word.empty() ? "the name is empty; write a path" : "";
  });
}

argument_spec* add_key_file(command_spec& command, std::string& into) {
  into = security::site_file("disk.key", config::process_environment());
  return add_file_name(command, "--key-file", into,
                       "The server's encryption_key_file, if any (default: the disk.key that "
                       "`troupe init` has put in $TROUPE_SECURITY_DIR)")
      ->type_name("FILE");
}

std::string znode_path_problem(const std::string& word) {
  return is_valid_path(word)
             ? ""
             : "write a znode path that begins with / and does not end with /, without //, the "
               "names . and .., or characters that ZooKeeper forbids, such as emoji";
}

void throw_failure(const failure& error) { throw std::runtime_error(harmless(error.message)); }

int report_problem(workplace& at, const std::string& path, const client::problem& error) {
  using client::fault;
  if (error.what == fault::connection_lost || error.what == fault::session_lost)
    throw not_connected(formatted(
        "the connection to the server was lost: {}. To find the cause, run `troupe doctor`",
        harmless(error.text)));
  return refused(at, path, client::to_error_code(error.what), error.text);
}

bool excludes_private_data(const std::string& top, const std::string& mount) {
  return top != mount && is_at_or_below(top, mount) && !private_znodes::contains(top);
}

std::vector<std::string> overlapping_mounts(workplace& at, const std::string& top) {
  std::vector<std::string> paths;
  if (is_trial(at.with.server_facts())) return paths;
  for (const auto& mount : at.with.mounts())
    if (is_at_or_below(top, mount.path) || is_at_or_below(mount.path, top))
      paths.push_back(mount.path);
  return paths;
}

bool has_private_data(workplace& at, const std::string& mount) {
  const auto found = at.with.native().run(read_op{exists_op{private_znodes::root(mount)}});
  return found.why.what != client::fault::no_node;
}

int refuse_partial_copy(std::ostream& err, const std::string& top, const std::string& mount) {
  err << "troupe: a copy of " << harmless(top) << " would lack the recipe's private data in "
      << harmless(private_znodes::root(mount))
      << ", such as delayed messages, a topic's messages, revisions and timers. Copy the data with "
         "the recipe's commands, or keep all of it with 'troupe backup'. To read it, export "
      << harmless(mount) << " with --from and a backup\n";
  return exit_refused;
}

std::string json_line(const json& value) {
  return value.dump(-1, ' ', false, json::error_handler_t::replace);
}

std::string value_text(const json& value) {
  return harmless(value.is_string() ? value.get<std::string>() : value.dump());
}

std::string table_text(const std::string& title, const json& rows) {
  if (rows.empty()) return {};
  std::vector<std::string> columns;
  for (const auto& member : rows.front().items())
    columns.push_back(member.key());
  table_rows cells;
  for (const auto& row : rows) {
    cells.emplace_back();
    for (const auto& value : row)
      cells.back().push_back(value_text(value));
  }
  return '\n' + title + ":\n" + aligned_table(columns, cells);
}

void print_summary(printer& show, const json& object) {
  show.record(json_line(object), fields_text(object));
}

void add_backup_source(json& object, const offline::backup_info& info) {
  const auto& stamp = info.source.stamp;
  object["zxid"] = to_string(info.last);
  if (stamp.time != wall_time{}) object["time"] = utc_text(stamp.time.ms);
  if (stamp.ensemble == trial_ensemble)
    object["possibly_behind"] = true;  // An observer can lack acknowledged writes.
  else if (stamp.ensemble != 0)
    object["ensemble"] = ensemble_id_text(stamp.ensemble);
}

void set_data_member(json& object, const blob& data) {
  if (data.is_null())
    object["data"] = nullptr;
  else if (const auto encoded = base64_if_binary(data.view()))
    object["data_base64"] = *encoded;
  else
    object["data"] = data.view();
}

json acl_json(const acl& entries) {
  auto list = json::array();
  for (const auto& entry : entries) {
    json object{{"scheme", entry.who.scheme}};
    if (const auto encoded = base64_if_binary(entry.who.id))
      object["id_base64"] = *encoded;
    else
      object["id"] = entry.who.id;
    object["permissions"] = permission_letters(entry.permissions);
    list.push_back(std::move(object));
  }
  return list;
}

}  // namespace troupe::cli::backup
