#include "runtime/program/cli/migrate/keytool.hpp"

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>
#include <stdexcept>
#include <system_error>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>

#include "runtime/base/tls/decode.hpp"
#include "runtime/program/cli/zoo_cfg/local_machine.hpp"

namespace troupe::cli::migrate {
namespace {

/// Never takes the keytool beside the running JVM, whose user could have replaced it.
std::optional<std::string> find_keytool(const config::environment& variables) {
  const auto directories = variables("PATH").value_or("/usr/bin") + ':' +
                           variables("JAVA_HOME").value_or("/usr") + "/bin";
  for (const auto directory : split(directories, ":")) {
    const auto program = std::string{directory} + "/keytool";
    if (directory.starts_with('/') && ::access(program.c_str(), X_OK) == 0) return program;
  }
  return std::nullopt;
}

std::vector<char*> null_terminated(std::vector<std::string>& words) {
  std::vector<char*> pointers(words.size() + 1, nullptr);
  std::ranges::transform(words, pointers.begin(), [](std::string& word) { return word.data(); });
  return pointers;
}

/// Runs a program without input, and returns its wait status.
result<int> run_to_file(std::vector<std::string> words, std::vector<std::string> environment,
                        const std::string& output) {
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  ::posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, output.c_str(), O_WRONLY | O_CREAT,
                                     0600);
  ::posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);
  pid_t child = 0;
  int error = ::posix_spawn(&child, words.front().c_str(), &files, nullptr,
                            null_terminated(words).data(), null_terminated(environment).data());
  ::posix_spawn_file_actions_destroy(&files);
  int status = 0;
  while (error == 0 && ::waitpid(child, &status, 0) < 0)
    if (errno != EINTR) error = errno;
  if (error != 0)
    return failure{formatted("cannot run {}: {}", words.front(), std::strerror(error))};
  return status;
}

std::string last_line_of(const std::string& file) {
  std::ifstream input{file};
  std::string last;
  for (std::string line; std::getline(input, line);)
    if (!line.empty()) last = line;
  return last;
}

result<std::string> run_keytool(const zoo_cfg::store_conversion& store,
                                const config::environment& variables) {
  const auto keytool = find_keytool(variables);
  if (!keytool) return failure{"keytool is neither in PATH nor in JAVA_HOME/bin"};
  // A key keeps its password. With -destkeypass, keytool skips all trusted certificates.
  std::vector<std::string> words{
      *keytool,        "-importkeystore",    "-noprompt",      "-srckeystore", store.source,
      "-srcstoretype", store.type,           "-destkeystore",  store.target,   "-deststoretype",
      "PKCS12",        "-deststorepass:env", "TARGET_PASSWORD"};
  if (!store.password.empty()) words.insert(words.end(), {"-srcstorepass:env", "SOURCE_PASSWORD"});
  // Every user can read a command line, but not an environment. No variable is inherited, because
  // the JVM prints JAVA_TOOL_OPTIONS, which may hold passwords.
  const auto output = store.target + ".log";
  const auto status = run_to_file(words,
                                  {"LC_ALL=C.UTF-8", "SOURCE_PASSWORD=" + store.password,
                                   "TARGET_PASSWORD=" + store.target_password},
                                  output);
  if (!status) return status.error();
  // keytool also exits with 0 if it has skipped entries.
  const auto summary = last_line_of(output);
  const bool skipped = summary.ends_with(" entries failed or cancelled") &&
                       !summary.ends_with(" 0 entries failed or cancelled");
  if (*status != 0 || skipped) return failure{formatted("{} failed: {}", *keytool, summary)};
  return zoo_cfg::local_machine{variables}.read(store.target);
}

}  // namespace

scratch_directory::scratch_directory() {
  std::error_code error;
  path_ = (std::filesystem::temp_directory_path(error) / "troupe-migrate-XXXXXX").string();
  if (!error && ::mkdtemp(path_.data()) == nullptr) error.assign(errno, std::generic_category());
  if (error)
    throw std::runtime_error(formatted("cannot create a temporary directory: {}; set TMPDIR to a "
                                       "writable directory with free space",
                                       error.message()));
}

scratch_directory::~scratch_directory() {
  std::error_code ignored;  // Only this user can read what remains.
  std::filesystem::remove_all(path_, ignored);
}

result<std::string> convert_store(const zoo_cfg::store_conversion& store,
                                  const config::environment& variables) {
  auto converted = run_keytool(store, variables);
  if (converted) return converted;
  return failure{harmless(formatted("{}: error: cannot convert this store to PKCS#12: {}",
                                    store.source, converted.error().message)) +
                 "\n  if keytool is missing, install a Java runtime; otherwise check the "
                 "store's path, type and password in ZooKeeper's settings\n"};
}

bool is_same_store(const std::string& first, const std::string& second,
                   const std::string& password) {
  const auto left = tls::decode_certificates(first, password);
  const auto right = tls::decode_certificates(second, password);
  const auto is_equal = [](const tls::certificate_ptr& a, const tls::certificate_ptr& b) {
    return X509_cmp(a.get(), b.get()) == 0;
  };
  return left && right &&
         std::ranges::is_permutation(left->certificates, right->certificates, is_equal);
}

}  // namespace troupe::cli::migrate
