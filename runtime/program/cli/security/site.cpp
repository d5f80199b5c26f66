#include "runtime/program/cli/security/site.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <stdexcept>
#include <utility>

#include <absl/strings/ascii.h>
#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/commands/times.hpp>
#include <troupe/config/diagnostic.hpp>
#include <troupe/config/yaml_reader.hpp>

#include "runtime/base/internal/restore_epoch.hpp"
#include "runtime/program/cli/security/authority.hpp"
#include "runtime/program/cli/security/init_security.hpp"

namespace troupe::cli::security {
namespace {

constexpr int max_member_id = 254;
constexpr const char* next_secret_name = "peer-next.secret";
constexpr const char* voting_advice =
    "pass `--observers none` to make all members voters, or name fewer hosts in --observers";

std::string new_site_secret() { return random_hex_key() + '\n'; }

std::string canonical_host(std::string host) {
  const bool has_brackets = host.starts_with('[') && host.ends_with(']');
  const auto bare = has_brackets ? host.substr(1, host.size() - 2) : host;
  in6_addr address{};
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (::inet_pton(AF_INET6, bare.c_str(), &address) == 1)
    return ::inet_ntop(AF_INET6, &address, text.data(), text.size());
  absl::AsciiStrToLower(&host);
  return host;
}

/// A member's host also names its directory.
std::string member_problem(const std::string& host) {
  if (auto problem = host_problem(host); !problem.empty()) return problem;
  if (host.starts_with('*') || host == "0.0.0.0" || host == "::")
    return config::quoted(host) + " does not name one host; write the name or address at which "
                                  "the other members reach it";
  if (host == "admin" || host == site_record || host == "disk.key" || host == "peer.secret" ||
      host == next_secret_name || host == "troupe.yaml" || host.ends_with(".pem"))
    return config::quoted(host) + " is reserved for the site's own files; write the host's full "
                                  "name or its address";
  return {};
}

/// Collects the values of the options whose names end in `_file`.
void collect_named_files(const config::located_value& options, std::set<std::string>& paths) {
  for (const auto& entry : options.entries) {
    if (entry.key.text.ends_with("_file") && entry.value.is_scalar())
      paths.insert(entry.value.text);
    collect_named_files(entry.value, paths);
  }
}

/// Returns the name of a file that lies beside an installed deployment file, or an empty text. The
/// name becomes a word of install.sh.
std::string name_beside_deployment(const std::filesystem::path& file) {
  if (file.parent_path() != "${file.dir}" && file.parent_path() != "/etc/troupe") return {};
  const auto name = file.filename().string();
  const auto is_plain = [](char c) {
    return ascii::is_alnum(c) || c == '.' || c == '_' || c == '-';
  };
  return !name.empty() && ascii::is_alnum(name.front()) && std::ranges::all_of(name, is_plain)
             ? name
             : "";
}

/// Whether `troupe init` or install.sh writes a file of this name.
bool is_generated_file(const std::string& name) {
  const std::set<std::string> names{"ca-key.pem",     "ca.pem",     "disk.key",       "install.sh",
                                    "peer.secret",    "restores",   "server-key.pem", "server.pem",
                                    "troupe.service", "troupe.yaml"};
  return names.contains(name) || name == next_secret_name || name == site_record ||
         name == site_backup;
}

class site_planner {
public:
  site_planner(std::filesystem::path directory, const site_change& change)
      : directory_(std::move(directory)), change_(change) {}

  site_plan plan() {
    read_record();
    auto& layout = plan_.layout;
    layout = plan_.earlier;
    if (!change_.aliases.empty()) layout.aliases = change_.aliases;
    if (!change_.members.empty()) change_members(change_.members);
    assign_roles();
    if (change_.restore) choose_restore_options(*change_.restore);

    authority_.key = shared_file("ca-key.pem", true, [&] {
      if (read("ca.pem")) throw missing("ca-key.pem");
      return new_private_key();
    });
    authority_.certificate =
        shared_file("ca.pem", false, [&] { return new_authority(authority_.key).certificate; });
    const auto disk_key = shared_file("disk.key", true, new_site_secret);
    add_peer_secrets();
    add_deployments();
    add_installers();

    std::vector<std::string> servers;
    for (const auto& [id, host] : layout.members) {
      // The subject is never a host's name, which could be that of a user's certificate.
      certify(host, "server", formatted("member {}", id), server_hosts(host, layout.aliases));
      copy_secret(host, "disk.key", disk_key);
      servers.push_back(endpoint_text(host, "2190"));
    }
    certify("admin", "admin", "admin", {});
    copy_secret("admin", "disk.key", disk_key);
    add("admin/servers", joined(servers, ",") + '\n');
    add_record();
    return std::move(plan_);
  }

private:
  [[nodiscard]] std::string path_of(const std::string& name) const { return directory_ / name; }
  [[nodiscard]] std::optional<std::string> read(const std::string& name) const {
    return read_if_present(directory_ / name);
  }
  void add(const std::string& name, const std::string& contents, bool is_secret = false) {
    plan_.files.push_back({name, {}, contents, is_secret});
  }
  [[nodiscard]] std::invalid_argument missing(const std::string& name) const {
    return std::invalid_argument(
        formatted("{} is missing or empty, and a new one would not fit the other files; restore it "
                  "from your copy of the directory",
                  path_of(name)));
  }

  void read_record() {
    const auto text = read(site_record);
    if (!text) return;
    auto& earlier = plan_.earlier;
    try {
      const auto record = nlohmann::ordered_json::parse(*text);
      record.at("members").get_to(earlier.members);
      record.at("last_id").get_to(last_id_);
      record.at("hosts").get_to(earlier.aliases);
      // Release 0.4 writes none of these.
      earlier.observers = record.value("observers", std::set<int>{});
      earlier.has_next_secret = record.value("rotating", false);
      applied_options_ = record.value("options", std::string{});
      was_restoring_ = record.value("restoring", false);
      next_min_epoch_ = record.value("next_min_epoch", 0U);
    } catch (const nlohmann::ordered_json::exception&) {
      earlier.members.clear();  // Reported below.
    }
    const auto is_valid = [&](const auto& member) {
      return member.first >= 1 && member.first <= last_id_ && member_problem(member.second).empty();
    };
    if (earlier.members.empty() || !std::ranges::all_of(earlier.members, is_valid) ||
        !std::ranges::all_of(earlier.aliases, is_certificate_host))
      throw std::invalid_argument(path_of(site_record) +
                                  " is corrupt; restore it from your copy of the directory");
  }

  void add_record() {
    const auto& layout = plan_.layout;
    const nlohmann::ordered_json record{{"hosts", layout.aliases},
                                        {"last_id", last_id_},
                                        {"members", layout.members},
                                        {"next_min_epoch", next_min_epoch_},
                                        {"observers", layout.observers},
                                        {"options", applied_options_},
                                        {"restoring", change_.restore.has_value()},
                                        {"rotating", layout.has_next_secret}};
    add(site_record, record.dump() + '\n');
  }

  /// A member keeps its id, and the id of a removed member is not used again.
  void change_members(std::vector<std::string> hosts) {
    for (const auto& [id, host] : plan_.earlier.members) {
      if (std::erase(hosts, host) != 0) continue;
      if (!change_.restore && std::filesystem::exists(directory_ / host))
        throw std::invalid_argument(formatted(
            "--members lacks {}; list all members. To remove this one, first run `troupe member "
            "remove {}` and delete {}. If a majority is lost, add --survivor or --restore",
            host, id, path_of(host)));
      plan_.layout.members.erase(id);
      plan_.layout.observers.erase(id);
    }
    for (const auto& host : hosts) {
      if (last_id_ >= max_member_id)
        throw std::invalid_argument(
            formatted("no id is left for {}, because ids end at {}; name fewer members", host,
                      max_member_id));
      plan_.layout.members[++last_id_] = host;
    }
  }

  [[nodiscard]] int id_of_host(const std::string& option, const std::string& host) const {
    for (const auto& [id, name] : plan_.layout.members)
      if (name == host) return id;
    throw std::invalid_argument(
        formatted("{}: {} is not a member; add it to --members", option, host));
  }

  void assign_roles() {
    auto& layout = plan_.layout;
    if (change_.observers) {
      layout.observers.clear();
      for (const auto& host : *change_.observers)
        layout.observers.insert(id_of_host("--observers", host));
    }
    const auto voter = std::ranges::find_if(layout.members, [&](const auto& member) {
      return !layout.observers.contains(member.first);
    });
    if (voter == layout.members.end())
      throw std::invalid_argument(formatted("all members are observers; {}", voting_advice));
    warn_of_few_voters();
    if (!change_.restore) return;
    const auto& survivor = change_.restore->survivor;
    plan_.founder = survivor.empty() ? voter->second : survivor;
    if (survivor.empty()) return;
    const int id = id_of_host("--survivor", survivor);
    if (!plan_.earlier.members.contains(id))
      throw std::invalid_argument(formatted(
          "--survivor: {} is new to this site; name a host that has the data, or use --restore",
          survivor));
    if (layout.observers.contains(id))
      throw std::invalid_argument(
          formatted("--survivor: {} must vote, but is an observer; {}", survivor, voting_advice));
  }

  /// Observers keep their role in a restore, although the voters may be gone.
  void warn_of_few_voters() {
    const auto& layout = plan_.layout;
    const auto voters = layout.members.size() - layout.observers.size();
    if (voters >= 3) return;
    std::string warning = "the ensemble stops when one voter fails; three voters survive that";
    if (!layout.observers.empty()) {
      const auto hosts =
          joined(layout.observers, ", ", [&](int id) { return layout.members.at(id); });
      warning +=
          formatted(". Only {} of {} members will vote, and not {}; to make all members voters, "
                    "repeat this command with `--observers none` before you install them",
                    voters, layout.members.size(), hosts);
    }
    plan_.warnings.push_back(std::move(warning));
  }

  /// A new host cannot see the previous restore, which may be too recent for the clock to outrank.
  void choose_restore_options(const site_restore& order) {
    const auto min_epoch = std::max(order.min_epoch, next_min_epoch_);
    if (order.run_missed) plan_.restore_options += " --run-missed";
    if (min_epoch != 0) plan_.restore_options += formatted(" --min-epoch {}", min_epoch);
    const auto expected = internal::restore_epoch(order.source_epoch, wall_time{wall_clock_ms()});
    next_min_epoch_ = internal::epoch_after_gap(std::max(min_epoch, expected));
  }

  /// Returns a file of the whole site. Only a new site may lack it.
  template <class Maker>
  std::string shared_file(const std::string& name, bool is_secret, const Maker& make) {
    const auto existing = read(name);
    if (existing && !existing->empty()) return *existing;
    if (existing || !plan_.earlier.members.empty()) throw missing(name);
    add(name, make(), is_secret);
    return plan_.files.back().contents;
  }

  void copy_secret(const std::string& owner, const std::string& name, const std::string& secret) {
    const auto file = owner + '/' + name;
    const auto existing = read(file);
    if (!existing) return add(file, secret, true);
    if (*existing != secret)
      throw std::invalid_argument(formatted("{} differs from {}; copy the right one over the other",
                                            path_of(file), path_of(name)));
  }

  /// A renewal keeps the key, so a running server never sees a key without its certificate.
  void certify(const std::string& owner, const std::string& stem, const std::string& subject,
               const std::vector<std::string>& hosts) {
    const auto key_file = owner + '/' + stem + "-key.pem";
    auto key = read(key_file);
    if (!key) add(key_file, key.emplace(new_private_key()), true);
    try {
      add(owner + '/' + stem + ".pem", issue(authority_, subject, hosts, *key).certificate);
    } catch (const std::invalid_argument& problem) {
      throw std::invalid_argument(
          formatted("cannot issue a certificate for {}: {}", path_of(key_file), problem.what()));
    }
    plan_.expires = expiry_date(plan_.files.back().contents);
    add(owner + "/ca.pem", authority_.certificate);
  }

  /// Only the record says whether a rotation is under way, so an interrupted step is repeated.
  void add_peer_secrets() {
    const bool was_rotating = plan_.earlier.has_next_secret;
    const bool is_rotating = was_rotating != change_.rotates_secret;
    const bool finishes = was_rotating && !is_rotating;
    plan_.layout.has_next_secret = is_rotating;
    const auto secret = shared_file("peer.secret", true, new_site_secret);
    const auto next =
        was_rotating ? shared_file(next_secret_name, true, new_site_secret) : new_site_secret();
    const auto place_next = [&](const std::string& prefix) {
      if (is_rotating) return add(prefix + next_secret_name, next, true);
      if (finishes) add(prefix + "peer.secret", next, true);
      plan_.obsolete.push_back(prefix + next_secret_name);
    };
    for (const auto& [id, host] : plan_.layout.members) {
      if (!finishes) copy_secret(host, "peer.secret", secret);
      place_next(host + '/');
    }
    place_next("");
  }

  [[nodiscard]] std::optional<deployment_template> read_template(const std::string& name) const {
    const auto text = read(name);
    if (!text) return std::nullopt;
    config::report errors;
    if (!config::read_yaml(errors.add_source({path_of(name), *text}), errors)) {
      auto message = errors.text("nothing was changed");
      message.pop_back();
      throw std::invalid_argument(message);
    }
    return deployment_template{path_of(name), *text};
  }

  /// A site of release 0.4 has no shared file, and gets that of its first member.
  deployment_template shared_template(const std::vector<deployment_template>& earlier) {
    if (auto shared = read_template("troupe.yaml")) return *std::move(shared);
    auto made = earlier.empty() ? deployment_template{path_of("troupe.yaml"), member_deployment}
                                : earlier.front();
    add("troupe.yaml", made.text);
    applied_options_.clear();
    return made;
  }

  /// A member's file follows the shared one until the operator edits it.
  void add_deployments() {
    std::vector<deployment_template> earlier;
    for (const auto& [id, host] : plan_.earlier.members)
      if (auto file = read_template(host + "/troupe.yaml")) earlier.push_back(*std::move(file));
    const auto shared = shared_template(earlier);
    const auto previous = std::exchange(applied_options_, shared.fingerprint());
    const auto follows = [&](const deployment_template& file) {
      const auto fingerprint = file.fingerprint();
      return fingerprint == previous || fingerprint == applied_options_;
    };
    // If the operator has edited the file of every member, a new member needs those edits too.
    const bool all_edited = !earlier.empty() && std::ranges::none_of(earlier, follows);
    for (const auto& [id, host] : plan_.layout.members) {
      const auto name = host + "/troupe.yaml";
      const bool inherits = all_edited && !plan_.earlier.members.contains(id);
      const auto file = read_template(name).value_or(inherits ? earlier.front() : shared);
      const auto text = (follows(file) ? shared : file).for_member(plan_.layout, id);
      add(name, text);
      add_extra_files(host, text);
      if (follows(file)) continue;
      plan_.warnings.push_back(
          formatted("{} has its own edits, so it does not follow {}; to share the options, move "
                    "the edits there, delete the member's file, and run this command again",
                    path_of(name), path_of("troupe.yaml")));
    }
  }

  /// Copies the files that a member's options name, so that a new host needs only its directory.
  void add_extra_files(const std::string& host, const std::string& deployment) {
    config::report errors;
    std::set<std::string> paths, names;
    if (const auto options = config::read_yaml(errors.add_source({host, deployment}), errors))
      collect_named_files(*options, paths);
    for (const auto& path : paths) {
      const auto name = name_beside_deployment(path);
      if (is_generated_file(name)) continue;
      if (std::filesystem::is_regular_file(directory_ / name))
        names.insert(name);
      else
        warn_of_absent_file(path, name);
    }
    for (const auto& name : names)
      add(host + '/' + name, read(name).value_or(""), true);
    extra_files_[host] = joined(names, " ");
  }

  void warn_of_absent_file(const std::string& path, const std::string& name) {
    const auto warning = formatted(
        "the options name {}, which the site lacks, so a new host will not get it; {}, and run "
        "this command again",
        path,
        name.empty() ? formatted("save it as {}, name it as /etc/troupe/NAME", path_of("NAME"))
                     : "save it as " + path_of(name));
    if (std::ranges::count(plan_.warnings, warning) == 0) plan_.warnings.push_back(warning);
  }

  /// A restore lasts for one call, so that no later renewal of certificates can replace data.
  void add_installers() {
    constexpr std::string_view no_restore = "restore_id='' source='' ensemble='' options=''";
    constexpr std::string_view extra_files = "extra_files='";
    const auto restore_id = random_hex_key().substr(0, 16);
    for (const auto& [id, host] : plan_.layout.members) {
      std::string script = member_installer, source;
      script.insert(script.find(extra_files) + extra_files.size(), extra_files_.at(host));
      if (const auto& restore = change_.restore) {
        if (host == plan_.founder) source = restore->survivor.empty() ? "backup" : "survivor";
        script.replace(script.find(no_restore), no_restore.size(),
                       formatted("restore_id='{}' source='{}' ensemble='{}' options='{}'",
                                 restore_id, source, restore->ensemble, plan_.restore_options));
      }
      add(host + "/install.sh", script);
      add(host + "/troupe.service", member_unit);
      if (source != "backup") plan_.obsolete.push_back(host + '/' + site_backup);
    }
    if (was_restoring_ && !change_.restore) {
      plan_.warnings.emplace_back("the members' directories no longer restore any data; if you "
                                  "have not installed them yet, repeat --restore or --survivor");
    }
  }

  const std::filesystem::path directory_;
  const site_change& change_;
  site_plan plan_;
  int last_id_ = 0;
  std::string applied_options_;  ///< The shared file's fingerprint when members last got it.
  bool was_restoring_ = false;   ///< The previous call prepared a restore.
  /// Exceeds the epochs of all restores that this site has prepared; 0 before the first.
  std::uint32_t next_min_epoch_ = 0;
  key_pair authority_;
  std::map<std::string, std::string> extra_files_;  ///< By host, separated by spaces.
};

}  // namespace

std::vector<std::string> parse_member_hosts(const std::string& option, const std::string& list) {
  std::vector<std::string> hosts;
  for (const auto word : split(list, ",")) {
    const auto host = canonical_host(std::string{word});
    if (const auto problem = member_problem(host); !problem.empty())
      throw std::invalid_argument(formatted("{}: {}", option, problem));
    if (std::ranges::count(hosts, host) != 0)
      throw std::invalid_argument(
          formatted("{} names {} twice; name each host once", option, host));
    hosts.push_back(host);
    if (is_loopback_host(host) != is_loopback_host(hosts.front()))
      throw std::invalid_argument(formatted("{}: {} and {} cannot reach each other; use loopback "
                                            "addresses for all members or for none",
                                            option, host, hosts.front()));
  }
  return hosts;
}

site_plan plan_site(const std::filesystem::path& directory, const site_change& change) {
  return site_planner{directory, change}.plan();
}

}  // namespace troupe::cli::security
