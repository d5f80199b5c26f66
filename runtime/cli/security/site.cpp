#include "runtime/cli/security/site.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <stdexcept>

#include <absl/strings/ascii.h>
#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/config/diagnostic.hpp>
#include <troupe/sdk/options.hpp>

#include "runtime/cli/security/authority.hpp"
#include "runtime/cli/security/init_security.hpp"

namespace troupe::cli::security {
namespace {

constexpr int max_member_id = 254;
constexpr std::string_view managed_mark = "# init";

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
      host.ends_with(".pem"))
    return config::quoted(host) + " is reserved for the site's own files; write the host's full "
                                  "name or its address";
  return {};
}

/// A host name can resolve to either family, and `::` accepts both.
std::string listening_host(const std::string& host) {
  if (is_loopback_host(host)) return host == "localhost" ? "127.0.0.1" : host;
  return host.find_first_not_of("0123456789.") == std::string::npos ? "0.0.0.0" : "::";
}

std::string endpoint_text(const std::string& host, const std::string& port) {
  return (host.find(':') == std::string::npos ? host : '[' + host + ']') + ':' + port;
}

class site_planner {
public:
  explicit site_planner(std::filesystem::path directory) : directory_(std::move(directory)) {}

  site_plan plan(const std::vector<std::string>& hosts, const std::vector<std::string>& aliases) {
    read_record();
    if (!aliases.empty()) aliases_ = aliases;
    plan_.members = plan_.earlier;
    if (!hosts.empty()) change_members(hosts);

    authority_.key = shared_file("ca-key.pem", true, [&] {
      if (read("ca.pem")) throw missing("ca-key.pem");
      return new_private_key();
    });
    authority_.certificate =
        shared_file("ca.pem", false, [&] { return new_authority(authority_.key).certificate; });
    const auto new_secret = [] { return random_hex_key() + '\n'; };
    const auto disk_key = shared_file("disk.key", true, new_secret);
    const auto peer_secret = shared_file("peer.secret", true, new_secret);

    // A new member starts from the file of an earlier one, so that it gets the operator's edits.
    std::optional<std::string> model;
    for (const auto& [id, host] : plan_.earlier)
      if (!model) model = read(host + "/troupe.yaml");
    std::string servers;
    for (const auto& [id, host] : plan_.members) {
      // The subject is never a host's name, which could be that of a user's certificate.
      certify(host, "server", "member " + std::to_string(id), server_hosts(host, aliases_));
      copy_secret(host, "disk.key", disk_key);
      copy_secret(host, "peer.secret", peer_secret);
      const auto file = host + "/troupe.yaml";
      add(file, deployment(read(file).value_or(model.value_or(member_deployment)), id, host));
      add(host + "/install.sh", member_installer);
      add(host + "/troupe.service", member_unit);
      servers += (servers.empty() ? "" : ",") + endpoint_text(host, "2190");
    }
    certify("admin", "admin", "admin", {});
    copy_secret("admin", "disk.key", disk_key);
    add("admin/servers", servers + '\n');
    const nlohmann::json record{
        {"members", plan_.members}, {"last_id", last_id_}, {"hosts", aliases_}};
    add(site_record, record.dump() + '\n');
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
    return std::invalid_argument(path_of(name) + " is missing or empty, and a new one would not " +
                                 "fit the other files; restore it from your copy of the directory");
  }

  void read_record() {
    const auto text = read(site_record);
    if (!text) return;
    try {
      const auto record = nlohmann::json::parse(*text);
      record.at("members").get_to(plan_.earlier);
      record.at("last_id").get_to(last_id_);
      record.at("hosts").get_to(aliases_);
    } catch (const nlohmann::json::exception&) {
      plan_.earlier.clear();  // Reported below.
    }
    const auto is_valid = [&](const auto& member) {
      return member.first >= 1 && member.first <= last_id_ && member_problem(member.second).empty();
    };
    if (plan_.earlier.empty() || !std::ranges::all_of(plan_.earlier, is_valid) ||
        !std::ranges::all_of(aliases_, is_certificate_host))
      throw std::invalid_argument(path_of(site_record) +
                                  " is corrupt; restore it from your copy of the directory");
  }

  /// A member keeps its id, and the id of a removed member is not used again.
  void change_members(std::vector<std::string> hosts) {
    for (const auto& [id, host] : plan_.earlier) {
      if (std::erase(hosts, host) != 0) continue;
      if (std::filesystem::exists(directory_ / host))
        throw std::invalid_argument(
            "--members lacks " + host + "; list all members. To remove this one, first run " +
            "`troupe member remove " + std::to_string(id) + "` and delete " + path_of(host));
      plan_.members.erase(id);
    }
    for (const auto& host : hosts) {
      if (last_id_ >= max_member_id)
        throw std::invalid_argument("no id is left for " + host + ", because ids end at " +
                                    std::to_string(max_member_id) + "; name fewer members");
      plan_.members[++last_id_] = host;
    }
  }

  /// Returns a file of the whole site. Only a new site may lack it.
  template <class Maker>
  std::string shared_file(const std::string& name, bool is_secret, const Maker& make) {
    const auto existing = read(name);
    if (existing && !existing->empty()) return *existing;
    if (existing || !plan_.earlier.empty()) throw missing(name);
    add(name, make(), is_secret);
    return plan_.files.back().contents;
  }

  void copy_secret(const std::string& owner, const std::string& name, const std::string& secret) {
    const auto file = owner + '/' + name;
    const auto existing = read(file);
    if (!existing) return add(file, secret, true);
    if (*existing != secret)
      throw std::invalid_argument(path_of(file) + " differs from " + path_of(name) +
                                  "; copy the right one over the other");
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
      throw std::invalid_argument("cannot issue a certificate for " + path_of(key_file) + ": " +
                                  problem.what());
    }
    plan_.expires = expiry_date(plan_.files.back().contents);
    add(owner + "/ca.pem", authority_.certificate);
  }

  /// Returns `text` with this member's values in the lines that end with `managed_mark`.
  [[nodiscard]] std::string deployment(const std::string& text, int id,
                                       const std::string& host) const {
    std::string members, allowed = '"' + host + '"';
    for (const auto& [number, name] : plan_.members)
      members += (members.empty() ? "" : ", ") + std::to_string(number) + ": \"" +
                 endpoint_text(name, "2888") + '"';
    // The option takes no patterns. TLS and the login protect the API whatever the name is.
    for (const auto& alias : aliases_)
      allowed += ", \"" + (alias.starts_with('*') ? "*" : alias) + '"';
    std::map<std::string, std::string, std::less<>> values{
        {"id", std::to_string(id)},
        {"members", "{ " + members + " }"},
        {"allowed_hosts", "[ " + allowed + " ]"}};

    std::string edited;
    for (const auto part : split(text, "\n")) {
      std::string line{part};
      if (line.ends_with(managed_mark)) {
        const auto indent = line.find_first_not_of(' '), colon = line.find(':');
        const auto key = line.substr(indent, colon - indent);
        if (key == "listen") {
          const auto port = line.substr(line.rfind(':') + 1);
          values[key] =
              '"' +
              endpoint_text(listening_host(host), port.substr(0, port.find_first_of("\"' #"))) +
              '"';
        }
        if (const auto value = values.extract(key))
          line = line.substr(0, colon) + ": " + value.mapped() + "  " + std::string{managed_mark};
      }
      edited += line + '\n';
    }
    edited.pop_back();
    for (const char* const key : {"id", "members"})
      if (values.contains(key))
        throw std::invalid_argument(path_of(host + "/troupe.yaml") + " needs one line `" + key +
                                    ": ...` that ends with `# init`; restore that line");
    return edited;
  }

  const std::filesystem::path directory_;
  site_plan plan_;
  int last_id_ = 0;
  std::vector<std::string> aliases_;
  key_pair authority_;
};

}  // namespace

std::vector<std::string> parse_member_hosts(const std::string& list) {
  std::vector<std::string> hosts;
  for (const auto word : split(list, ",")) {
    const auto host = canonical_host(std::string{word});
    if (const auto problem = member_problem(host); !problem.empty())
      throw std::invalid_argument("--members: " + problem);
    if (std::ranges::count(hosts, host) != 0)
      throw std::invalid_argument("--members names " + host + " twice; name each host once");
    hosts.push_back(host);
    if (is_loopback_host(host) != is_loopback_host(hosts.front()))
      throw std::invalid_argument("--members: " + host + " and " + hosts.front() +
                                  " cannot reach " +
                                  "each other; use loopback addresses for all members or for none");
  }
  return hosts;
}

bool is_loopback_host(const std::string& host) { return sdk::is_loopback({host, 0}); }

site_plan plan_site(const std::filesystem::path& directory, const std::vector<std::string>& members,
                    const std::vector<std::string>& aliases) {
  return site_planner{directory}.plan(members, aliases);
}

}  // namespace troupe::cli::security
