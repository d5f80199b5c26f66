#include "client/commands/job_set.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <fstream>

#include <troupe/base/text.hpp>

namespace troupe::cli {
namespace {

std::string job_set_host() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "localhost";
}

std::string first_line_of_file(const std::filesystem::path& path) {
  std::ifstream file{path};
  std::string line;
  std::getline(file, line);
  return std::string{trim_blanks(line)};
}

/// Returns the URL of the remote `origin`, or an empty string. This needs no `git` program.
std::string git_origin(const std::filesystem::path& checkout) {
  auto git = checkout / ".git";
  // A submodule or a further working tree points to its repository.
  if (const auto link = first_line_of_file(git); link.starts_with("gitdir: "))
    git = checkout / link.substr(8);
  std::ifstream file{git / first_line_of_file(git / "commondir") / "config"};
  bool in_origin = false;
  for (std::string text; std::getline(file, text);) {
    const auto line = trim_blanks(text);
    if (line.starts_with('[')) in_origin = line == "[remote \"origin\"]";
    const auto equals = line.find('=');
    if (in_origin && equals != line.npos && trim_blanks(line.substr(0, equals)) == "url")
      return std::string{trim_blanks(line.substr(equals + 1))};
  }
  return {};
}

/// Gives a repository one name for SSH and HTTPS, and drops the credentials that CI puts in a URL.
std::string repository_name(std::string url) {
  std::erase(url, '"');
  if (url.starts_with("file://")) url.erase(0, 7);
  // A query or a comment can hold a token. These characters may also be part of a password.
  if (const auto user = url.rfind('@'); !url.starts_with('/'))
    url = std::string{
        trim_blanks(std::string_view{url}.substr(0, url.find_first_of("?#;", user + 1)))};
  while (url.ends_with('/') || url.ends_with("/.") || url.ends_with(".git"))
    url.erase(url.size() - (url.ends_with(".git") ? 4 : 1));
  if (url.starts_with('/')) return job_set_host() + ":" + url;
  const auto scheme = url.find("://");
  const bool has_scheme = scheme != std::string::npos;
  if (has_scheme) url.erase(0, scheme + 3);
  if (const auto user = url.rfind('@'); user != std::string::npos) url.erase(0, user + 1);
  const auto host = url.substr(0, url.find_first_of(":/"));
  const auto path = has_scheme ? url.find('/') : url.find_first_not_of(":/", host.size());
  return path == std::string::npos ? host : host + (has_scheme ? "" : "/") + url.substr(path);
}

}  // namespace

std::string job_set_of_directory(const std::filesystem::path& directory) {
  const auto absolute = std::filesystem::canonical(directory.empty() ? "." : directory);
  auto checkout = absolute;
  std::error_code unreadable;
  while (checkout.has_relative_path() && !std::filesystem::exists(checkout / ".git", unreadable))
    checkout = checkout.parent_path();
  auto origin = git_origin(checkout);
  if (origin.empty()) return job_set_host() + ":" + absolute.string();
  if (origin.starts_with('.')) origin = (checkout / origin).lexically_normal().string();
  const auto below = absolute.lexically_relative(checkout).string();
  return repository_name(origin) + (below == "." ? "" : "/" + below);
}

bool is_piped_crontab(const std::filesystem::path& file) {
  return file == "-" || !std::filesystem::is_regular_file(file) ||
         file.string().starts_with("/dev/");
}

std::string job_set_of_crontab(const std::filesystem::path& file) {
  if (is_piped_crontab(file))
    return "crontab:" + job_set_host() + ":uid-" + std::to_string(::getuid());
  return "crontab:" + job_set_of_directory(file.parent_path()) + "/" + file.filename().string();
}

std::filesystem::path path_as_typed(const std::filesystem::path& path) {
  const char* const directory = std::getenv("PWD");
  std::error_code stale;
  const bool is_current =
      directory != nullptr && std::filesystem::equivalent(directory, ".", stale);
  return std::filesystem::absolute(is_current ? directory / path : path);
}

bool job_set_covers(std::string_view root, std::string_view set) {
  if (root.empty() || !set.starts_with(root)) return false;
  set.remove_prefix(root.size());
  return set.empty() || (set.starts_with('/') && set.find("/.") == set.npos);
}

}  // namespace troupe::cli
