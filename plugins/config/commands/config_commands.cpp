/// The subcommands of `troupe config` (docs/recipes/configuration.md).
#include <memory>
#include <optional>
#include <ostream>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/commands/name_completion.hpp>
#include <troupe/commands/name_hints.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/times.hpp>
#include <troupe/commands/values.hpp>

#include "../core/line_diff.hpp"
#include "key_watcher.hpp"
#include "value_files.hpp"

namespace configuration {
namespace {

namespace cli = troupe::cli;
using cli::json_value;
using cli::recipe_client;

struct arguments {
  std::string mount, key, message, subscriber, prefix, path;
  cli::value_source data;
  std::vector<std::string> assignments, labels;
  std::int64_t revision = 0, to = 0, expected = -1;
  std::optional<std::int64_t> percent;
  std::string label;
  bool has_label = false, purge = false, remove = false, raw = false, force = false;
  watch_options watch;
};

json_value change_of(const std::string& key, const std::string& data, const cli::workplace& at) {
  auto change = cli::data_field(data, at);
  change["key"] = key;
  return change;
}

int print_revision(recipe_client& client, const json_value& results) {
  if (!results.value("changed", true))
    client.at.err << "troupe: the key has this value already; no revision was added\n";
  return client.print(results, results.at("revision").dump() + "\n");
}

int set_value(recipe_client& client, const arguments& given) {
  if (!given.data.is_given() && given.key.find('=') != std::string::npos)
    throw cli::usage_error{"write the key and the value as two arguments: config set KEY VALUE"};
  auto params = change_of(given.key, cli::read_value(given.data, client.at.err), client.at);
  params.update({{"message", given.message}, {"expected_revision", given.expected}});
  return print_revision(client, client.call("set", params));
}

int get_value(recipe_client& client, const arguments& given) {
  const auto results = client.call("get", {{"key", given.key},
                                           {"revision", given.revision},
                                           {"subscriber", given.subscriber},
                                           {"labels", given.labels}});
  return client.print_value(results, given.raw);
}

int watch_value(recipe_client& client, const arguments& given) {
  return watch_key(client, given.key, given.watch);
}

int show_history(recipe_client& client, const arguments& given) {
  const json_value params{{"key", given.key}};
  auto revisions = client.call_for_all("history", params, "revisions", "revision");
  if (const auto hidden = client.call("history", params).at("hidden"); hidden != 0)
    client.at.err << "troupe: " << hidden << (hidden == 1 ? " revision is" : " revisions are")
                  << " hidden; to see revisions from before the key's deletion, you need "
                     "ADMIN at the mount, and READ in the deleted znode's ACL; if that ACL is "
                     "unknown, you must be a super user\n";
  for (auto& revision : revisions)
    revision["time"] = cli::utc_text(revision.at("time_ms").get<std::int64_t>());
  return client.print_table("revisions", revisions,
                            {"revision", "kind", "time", "author", "message"});
}

int show_diff(recipe_client& client, const arguments& given) {
  const auto after = client.call("get", {{"key", given.key}, {"revision", given.to}});
  const auto to = after.at("revision").get<std::int64_t>();
  if (given.revision == 0 && to == 1)
    throw cli::usage_error{given.key + " has no revision before 1 to compare with; if it has later "
                                       "revisions, name two as FROM and TO"};
  const auto from = given.revision != 0 ? given.revision : to - 1;
  const auto before = client.call("get", {{"key", given.key}, {"revision", from}});
  auto text = troupe::formatted("--- revision {}\n+++ revision {}\n", from, to);
  auto lines = json_value::array();
  for (const auto& line : line_diff(cli::data_in(before), cli::data_in(after))) {
    lines.push_back(cli::harmless(line));
    text += cli::harmless(line) + "\n";
  }
  return client.print({{"from", from}, {"to", to}, {"lines", lines}}, text);
}

int roll_back(recipe_client& client, const arguments& given) {
  return print_revision(client, client.call("rollback", {{"key", given.key},
                                                         {"revision", given.revision},
                                                         {"expected_revision", given.expected},
                                                         {"message", given.message}}));
}

int print_outcomes(recipe_client& client, const json_value& outcomes) {
  return client.print_table("outcomes", outcomes, {"key", "revision", "changed"});
}

json_value release_changes(recipe_client& client, const json_value& changes,
                           const std::string& message) {
  return client.call("release", {{"changes", changes}, {"message", message}}).at("outcomes");
}

int release_values(recipe_client& client, const arguments& given) {
  auto changes = json_value::array();
  for (const auto& word : given.assignments) {
    const auto equals = word.find('=');
    if (equals == std::string::npos) throw cli::usage_error{word, "write KEY=VALUE"};
    changes.push_back(change_of(word.substr(0, equals), word.substr(equals + 1), client.at));
  }
  return print_outcomes(client, release_changes(client, changes, given.message));
}

std::string with_slash(const std::string& prefix) {
  return prefix.empty() || prefix.ends_with('/') ? prefix : prefix + "/";
}

int import_files(recipe_client& client, const arguments& given) {
  std::size_t skipped = 0;
  const auto files = find_value_files(given.path, skipped);
  for (const auto& file : files)
    if (file.name.find('|') != std::string::npos || !troupe::is_valid_path("/" + file.name))
      throw cli::usage_error{file.name,
                             "a key cannot contain '|', control characters, invalid UTF-8 or some "
                             "Unicode characters such as emoji; rename the file or its directory"};
  if (skipped > 0)
    client.at.err << "troupe: skipped " << skipped
                  << (skipped == 1 ? " name that starts" : " names that start")
                  << " with a dot; to import such a file, add its path to " << dot_key_list
                  << " in the directory\n";
  const auto releases = releases_of(files);
  if (releases.size() > 1)
    client.at.err << "troupe: the import of " << files.size() << " keys needs " << releases.size()
                  << " releases; each release is atomic, but the whole import is not\n";
  auto outcomes = json_value::array();
  try {
    for (const auto& release : releases) {
      auto changes = json_value::array();
      for (const auto& file : release)
        changes.push_back(change_of(with_slash(given.prefix) + file.name,
                                    read_value_file(given.path + "/" + file.name), client.at));
      const auto done = release_changes(client, changes, given.message);
      outcomes.insert(outcomes.end(), done.begin(), done.end());
    }
  } catch (const std::exception&) {
    if (!outcomes.empty())
      client.at.err << "troupe: imported " << outcomes.size() << " of " << files.size()
                    << " keys; fix the following error, and import again\n";
    throw;
  }
  return print_outcomes(client, outcomes);
}

json_value all_keys(recipe_client& client, const std::string& prefix, bool with_data) {
  auto all = json_value::array();
  json_value params{{"prefix", prefix}, {"with_data", with_data}};
  bool omitted = false;
  do {
    const auto page = client.call("list", params);
    all.insert(all.end(), page.at("keys").begin(), page.at("keys").end());
    params["after"] = page.at("next");
    omitted = omitted || page.at("omitted") == true;
    for (const auto& key : page.value("corrupt", json_value::array()))
      client.at.err << "troupe: the key " << key.dump()
                    << " is corrupt; `troupe config delete KEY --purge` deletes it with its "
                       "history and schema\n";
  } while (!params.at("after").get<std::string>().empty());
  if (omitted)
    client.at.err << "troupe: keys that you may not read are left out; to include them, use --auth "
                     "with an identity that may read them\n";
  return all;
}

int export_files(recipe_client& client, const arguments& given) {
  value_files files;
  for (const auto& entry : all_keys(client, given.prefix, true))
    if (entry.at("revision") != 0)
      files[entry.at("key").get<std::string>().substr(with_slash(given.prefix).size())] =
          cli::data_in(entry);
  if (files.empty())
    throw cli::recipe_refusal{
        troupe::error_code::no_node,
        troupe::formatted(
            "there is no readable value to export{}; `troupe config list` shows the keys",
            given.prefix.empty() ? "" : " below " + given.prefix)};
  write_value_files(given.path, files);
  return client.print_fields({{"files", files.size()}});
}

int list_keys(recipe_client& client, const arguments& given) {
  auto keys = all_keys(client, given.prefix, false);
  if (keys.empty() && !given.prefix.empty())
    client.at.err << "troupe: there is no readable key below " << cli::harmless(given.prefix)
                  << "; `troupe config list` shows all keys\n";
  for (auto& entry : keys)
    entry.erase("data");
  return client.print_table("keys", keys, {"key", "revision", "staged_revision"});
}

int delete_key(recipe_client& client, const arguments& given) {
  return client.print(client.call("delete", {{"key", given.key},
                                             {"expected_revision", given.expected},
                                             {"message", given.message},
                                             {"purge", given.purge}}),
                      "");
}

int manage_schema(recipe_client& client, const arguments& given) {
  if (given.path.empty() && !given.remove) {
    const auto schema = client.call("status", {{"key", given.key}}).at("schema");
    return client.print_data({{"data", schema}});
  }
  const auto schema = given.remove ? "" : read_schema_file(given.path);
  if (schema.empty() && !given.remove)
    throw cli::usage_error{given.path, "the file is empty; write a schema into it, or remove the "
                                       "key's schema with `config schema KEY --remove`"};
  return client.print(client.call("set_schema", {{"key", given.key}, {"schema", schema}}), "");
}

int stage_value(recipe_client& client, const arguments& given) {
  auto params = change_of(given.key, cli::read_value(given.data, client.at.err), client.at);
  params.update({{"message", given.message},
                 {"expected_revision", given.expected},
                 {"percent", given.percent.value_or(0)},
                 {"label", given.label}});
  return print_revision(client, client.call("stage", params));
}

int retarget_rollout(recipe_client& client, const arguments& given) {
  json_value params{{"key", given.key}, {"revision", given.revision}};
  if (given.percent) params["percent"] = *given.percent;
  if (given.has_label) params["label"] = given.label;
  return client.print(client.call("retarget", params), "");
}

int promote_rollout(recipe_client& client, const arguments& given) {
  json_value params{{"key", given.key}, {"revision", given.revision}};
  if (given.force) params["force"] = true;
  return print_revision(client, client.call("promote", params));
}

int abort_rollout(recipe_client& client, const arguments& given) {
  return print_revision(client,
                        client.call("abort", {{"key", given.key}, {"revision", given.revision}}));
}

int show_status(recipe_client& client, const arguments& given) {
  if (given.key.empty()) return list_keys(client, given);
  const auto results = client.call("status", {{"key", given.key}});
  const auto& subscribers = results.at("subscribers");
  const auto left = results.value("left_unconfirmed", json_value::array());
  auto fields = results;
  if (fields.contains("left_unconfirmed")) fields["left_unconfirmed"] = left.size();
  fields["subscribers"] = subscribers.size();
  fields["schema"] = results.at("schema").get<std::string>().empty() ? "no" : "yes";
  if (results.at("reverted_write").get<std::string>().empty()) fields.erase("reverted_write");
  if (results.at("staged_revision") == 0)
    for (const auto* name : {"staged_revision", "percent", "label", "left_unconfirmed"})
      fields.erase(name);
  auto text = cli::fields_text(fields);
  if (!subscribers.empty())
    text += "\n" + cli::table_text(subscribers, {"subscriber", "applied", "wanted"});
  if (!left.empty())
    text += "\nThese subscribers got the staged value, and left without confirming it:\n";
  for (const auto& name : left)
    text += troupe::formatted("  {}\n", cli::harmless(name.get<std::string>()));
  return client.print(results, text);
}

// ---------------------------------------------------------------- declarations

using handler = int (*)(recipe_client&, const arguments&);

int run_at_mount(cli::workplace& at, handler run, const arguments& given) {
  try {
    recipe_client client{
        at, cli::choose_mount(at.with.mounts(), {"config", "recipe.config"}, given.mount)};
    return cli::with_name_hint(client, given.key, known_keys, [&] { return run(client, given); });
  } catch (const cli::recipe_refusal& refusal) {
    at.err << "troupe: " << cli::harmless(refusal.what()) << " (" << to_string(refusal.error)
           << ")\n";
    const bool is_in_doubt = refusal.error == troupe::error_code::operation_timeout;
    return is_in_doubt ? cli::exit_unreachable : cli::exit_refused;
  } catch (const cli::usage_error& mistake) {
    at.err << "troupe: " << cli::harmless(mistake.what()) << '\n';
    return cli::exit_usage;
  }
}

/// Declares a subcommand of the built-in command `config`, with the arguments that several share.
class subcommand {
public:
  subcommand(cli::command_host& host, const char* name, const char* summary, handler run)
      : spec(*host.root.find_subcommand("config")->add_subcommand(name, summary)) {
    spec.add_option("--mount", given->mount,
                    "The component or its mount, if it is not the default");
    spec.get_option("--mount")->not_empty();
    spec.callback(
        [parent = host.root.find_subcommand("config"), take = host.take, run, values = given] {
          if (parent->get_option("--stat")->given())
            throw cli::usage_error{"--stat excludes a subcommand; leave out one of them"};
          // The parser would run the built-in command next. Each command line has its own parser.
          parent->callback([] {});
          take([run, values](cli::workplace& at) { return run_at_mount(at, run, *values); });
        });
  }

  subcommand& key() {
    spec.add_option("KEY", given->key, "The key, such as app/db_url")->required();
    return *this;
  }
  subcommand& value() {
    cli::add_value(spec, "VALUE", given->data, "The value (default: read from stdin)");
    return *this;
  }
  subcommand& message() {
    return option("-m,--message", &arguments::message,
                  "A note that the history shows with this revision");
  }
  subcommand& expect() {
    return option("--expect", &arguments::expected,
                  "Fail unless this is the current revision; 0 means that the key has no value");
  }
  subcommand& staged() {
    spec.add_option("--revision", given->revision, "Fail unless this is the staged revision")
        ->positive();
    return *this;
  }
  subcommand& target() {
    option("--percent", &arguments::percent,
           "The approximate percentage of the subscribers that get the value");
    // An optional variable could not tell an empty label from a missing option.
    spec.add_option("--label", given->label, "The subscribers with this label get the value")
        ->check([values = given](const std::string& /*word*/) {
          values->has_label = true;
          return std::string{};
        });
    return *this;
  }
  subcommand& directory() {
    spec.add_option("DIR", given->path, "The directory, with one file for each key")
        ->local_path()
        ->required();
    return option("--prefix", &arguments::prefix, "The parent of the keys, such as app");
  }
  template <class T>
  subcommand& option(const char* names, T arguments::* field, const char* help) {
    spec.add_option(names, (*given).*field, help);
    return *this;
  }

  cli::command_spec& spec;
  const std::shared_ptr<arguments> given = std::make_shared<arguments>();
};

void add_value_commands(cli::command_host& host) {
  subcommand{host, "set", "Set a value, and print its revision", set_value}
      .key()
      .value()
      .message()
      .expect();
  subcommand get{host, "get", "Print a value", get_value};
  get.spec.add_flag("--raw", get.given->raw, "Print the exact bytes, and add no line break");
  get.key()
      .option("--revision", &arguments::revision, "Print this revision instead of the current one")
      .option("--subscriber", &arguments::subscriber,
              "Print the value that this subscriber gets in a rollout")
      .option("--label", &arguments::labels, "A label of the subscriber; may be repeated");
  get.spec.get_option("--revision")
      ->positive()
      ->excludes(get.spec.get_option("--subscriber"))
      ->excludes(get.spec.get_option("--label"));
  subcommand{host, "list", "List the keys", list_keys}.option("PREFIX", &arguments::prefix,
                                                              "Only the keys below this one");
  subcommand{host, "history", "List a key's retained revisions", show_history}.key();
  subcommand{host, "diff", "Compare two revisions line by line", show_diff}
      .key()
      .option("FROM", &arguments::revision, "The older revision (default: the one before TO)")
      .option("TO", &arguments::to, "The newer revision (default: the current one)");
  subcommand rollback{host, "rollback", "Restore the value of an earlier revision", roll_back};
  rollback.key().message().expect();
  rollback.spec
      .add_option("REVISION", rollback.given->revision,
                  "The revision's number, as `config history` shows it")
      ->required();
  subcommand release{host, "release", "Set several values atomically", release_values};
  release.message()
      .spec
      .add_option("--set", release.given->assignments, "A key and its new value; may be repeated")
      ->type_name("KEY=VALUE")
      ->required();
  subcommand erase{host, "delete", "Delete a value, and keep its history", delete_key};
  erase.key().message().expect();
  erase.spec.add_flag("--purge", erase.given->purge,
                      "Also delete the history and the schema, and restart the numbering");
  subcommand schema{host, "schema", "Print or set a key's JSON Schema", manage_schema};
  schema.key().option("FILE", &arguments::path, "The new schema");
  schema.spec.get_option("FILE")->local_path();
  schema.spec.add_flag("--remove", schema.given->remove, "Remove the key's schema")
      ->excludes(schema.spec.get_option("FILE"));
  schema.spec.footer(
      "The schema must follow JSON Schema draft 7. The limits are 64 KiB and 64 nesting levels for "
      "a schema, 32 levels for a value, 256 bytes for a property name, and 512 characters for a "
      "number. Patterns have the syntax of "
      "ECMA-262, without lookarounds, backreferences or repetition counts above 1000.");
  subcommand{host, "import", "Set one key for each file of a directory", import_files}
      .directory()
      .message()
      .spec.footer(
          "The import follows links that stay inside DIR, as in a mounted ConfigMap, and deletes "
          "no key. It skips names that start with a dot, unless their paths are lines of "
          "DIR/.troupe-keys, which `config export` writes. It is atomic up to 200 files and 1 MiB. "
          "Larger imports take several releases, in the order of the file names. After an error, "
          "import again.");
  subcommand{host, "export", "Write the values to a new or empty directory", export_files}
      .directory();
}

void add_examples(cli::command_spec& config) {
  for (const std::string example :
       {"set app/db_url postgres://db-1 -m 'new database'", "get app/db_url", "list app",
        "history app/db_url", "diff app/db_url 1 2", "rollback app/db_url 1",
        "release --set app/host=db-2 --set app/port=5432", "delete app/db_url",
        "schema app/limits limits.schema.json", "import ./settings --prefix app",
        "export ./settings --prefix app", "stage app/db_url postgres://db-2 --percent 10",
        "retarget app/db_url --percent 50", "promote app/db_url", "abort app/db_url",
        "show app/db_url"})
    config.find_subcommand(example.substr(0, example.find(' ')))->example("config " + example);
}

void add_suggestions_and_completion(cli::command_spec& root) {
  auto& config = *root.find_subcommand("config");
  cli::complete_names(config, {"config", "recipe.config"}, {{"list", "keys", "key"}});
  config.suggest("history", {"log", "revisions", "rollout history"});
  config.suggest("rollback", {"undo", "revert", "rollout undo"});
  config.suggest("stage", {"canary", "rollout"});
  config.suggest("import", {"load"});
  config.suggest("export", {"dump"});
  for (const char* const name : {"import", "export"})
    config.find_subcommand(name)->complete_with({});
}

void add_config_commands(cli::command_host& host) {
  add_value_commands(host);
  subcommand watch{host, "watch", "Print a key's value and its changes, or run a command for each",
                   watch_value};
  add_watch_options(watch.key().spec, watch.given->watch);
  subcommand{host, "stage", "Start a rollout: give a new value to some subscribers only",
             stage_value}
      .key()
      .value()
      .target()
      .message()
      .expect();
  subcommand{host, "retarget", "Change which subscribers get the staged value", retarget_rollout}
      .key()
      .target()
      .staged()
      .spec.footer("The rollout keeps the percentage or the label that you leave out. To remove "
                   "one, pass --percent 0 or --label ''.");
  subcommand promote{host, "promote", "Make the staged value current", promote_rollout};
  promote.key().staged().spec.add_flag(
      "--force", promote.given->force,
      "Promote although a subscriber has received the value and has not confirmed it");
  subcommand{host, "abort", "Withdraw the staged value", abort_rollout}.key().staged();
  subcommand{host, "show", "Show a key's revision, rollout and subscribers", show_status}
      .option("KEY", &arguments::key, "The key (default: show the revisions of all keys)")
      .spec.alias("status");
  auto& config = *host.root.find_subcommand("config");
  config.group("Recipes");  // Alone, the command prints the members and is one of the operations.
  config.footer("The subcommands manage the application settings that recipe.config stores.");
  add_examples(config);
  add_suggestions_and_completion(host.root);
}

}  // namespace
}  // namespace configuration

TROUPE_COMMANDS(configuration::add_config_commands)
