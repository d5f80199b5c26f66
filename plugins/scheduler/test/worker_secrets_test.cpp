/// How variables and secrets reach a worker, and how it hides the secrets.
#include <catch2/catch.hpp>

#include <sys/stat.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <kj/common.h>

#include <troupe/base/prng.hpp>

#include "client/worker/core/secret_masker.hpp"
#include "client/worker/secret_files.hpp"
#include "client/worker/task_directory.hpp"
#include "core/znodes/text.hpp"

namespace scheduler::worker {
namespace {

std::string mask_naively(const std::string& text, const variables& secrets) {
  std::vector<bool> is_hidden(text.size());
  for (const auto& [name, value] : secrets)
    for (auto at = text.find(value); at != std::string::npos; at = text.find(value, at + 1))
      for (std::size_t i = 0; i < value.size(); ++i)
        is_hidden[at + i] = true;
  std::string output;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (!is_hidden[i])
      output += text[i];
    else if (i == 0 || !is_hidden[i - 1])
      output += "***";
  }
  return output;
}

}  // namespace

TEST_CASE("worker: an assignment carries variables after its item", "[worker]") {
  assignment_text sent;
  sent.task = {"etl", "k-1", "load"};
  sent.payload = "payload";
  sent.item = "item";
  CHECK(write_assignment(sent).ends_with("item-bytes: 4\n\npayloaditem"));
  sent.env = {{"EMPTY", ""}, {"LINES", "a=b\n\nstate: cancelled"}};
  sent.secrets = {"A", "B"};
  sent.fire_time = "2026-11-22T00:30:00+01:00";
  sent.date = "2026-11-22";
  auto text = write_assignment(sent);
  CHECK(read_assignment(text).value() == sent);
  text.back() = 'x';
  CHECK_FALSE(read_assignment(text).ok());
}

TEST_CASE("worker: an assignment without a fire time sets no variables for it", "[worker]") {
  assignment_text task;
  const std::size_t expected = GENERATE(0U, 1U);
  if (expected == 1) task.fire_time = task.date = "2026-11-22";
  const task_directory directory{task, {}};
  const variables set{directory.variables().begin(), directory.variables().end()};
  CHECK(set.count("TROUPE_FIRE_TIME") == expected);
  CHECK(set.count("TROUPE_DATE") == expected);
}

TEST_CASE("worker: a secret is masked before its first byte leaves", "[worker]") {
  secret_masker masker{variables{{"A", "hunter2"}, {"B", "2fa"}, {"EMPTY", ""}}};
  CHECK(masker.add("login hun") == "login ");
  CHECK(masker.add("ter2fa, hunt") == "***, ");
  CHECK(masker.finish() == "hunt");
}

TEST_CASE("worker: a secret is masked without its white space too", "[worker]") {
  const std::string value = GENERATE("hunter2\n", " \thunter2 \r\n");
  CHECK(masked("login hunter2 now", {{"PW", value}}).text == "login *** now");
  CHECK(masked("<" + value + ">", {{"PW", value}}).text == "<***>");
  CHECK(masked("<a b c> <a\n b\tc>", {{"KEY", "a\n b\tc\n"}}).text == "<***> <***>");
  CHECK(masked("a b", {{"BLANK", "\n\n"}}).text == "a b");
}

TEST_CASE("worker: each line of a secret is masked, unless it is trivial", "[worker]") {
  const auto is_masked = [](const std::string& line) {
    return masked("> " + line + "\n", {{"KEY", "first\r\n\t" + line + ",\r\nlast"}}).text ==
           "> ***\n";
  };
  for (const auto* const line : {"MC4CAQAwBQYDK2Vw", "hunter", "password: x", R"("key": "abc")",
                                 "größe", "s3cret:", R"(["abcdef"])", "-----END A-----x-----"})
    CHECK(is_masked(line));
  for (const auto* const line : {"-----BEGIN PRIVATE KEY-----", "-----END CERTIFICATE-----", "}",
                                 "false", "########", "- cluster:", R"("web": {)", "[default]"})
    CHECK_FALSE(is_masked(line));
  const variables key_file{{"KEY", R"({"key": "-----BEGIN KEY-----\nMC4CAQAw\r\nBQYDK2Vw\n"})"}};
  CHECK(masked("1 MC4CAQAw\n2 BQYDK2Vw\n", key_file).text == "1 ***\n2 ***\n");
}

TEST_CASE("worker: the masker knows whether it has changed the text", "[worker]") {
  CHECK_FALSE(masked("a***b\n***\nap p", {{"USER", "app"}}).is_masked);
  CHECK(masked("as app", {{"USER", "app"}}).is_masked);
}

TEST_CASE("worker: masking does not depend on the chunks", "[worker]") {
  troupe::prng random{1};
  const auto word = [&](std::uint64_t max_length) {
    std::string text(random.below(max_length + 1), 'a');
    for (auto& c : text)
      if (random.below(2) == 0) c = 'b';
    return text;
  };
  for (int round = 0; round < 2'000; ++round) {
    const variables secrets{{"A", word(4)}, {"B", word(7)}};
    secret_masker masker{secrets};
    std::string text, output;
    for (int i = 0; i < 8; ++i) {
      const auto chunk = word(6);
      text += chunk;
      output += masker.add(chunk);
    }
    output += masker.finish();
    CAPTURE(text, secrets.at("A"), secrets.at("B"));
    REQUIRE(output == mask_naively(text, secrets));
    REQUIRE(masker.has_masked() == (output != text));
  }
}

TEST_CASE("worker: secrets come only from regular files in their directory", "[worker]") {
  namespace fs = std::filesystem;
  auto home = (fs::temp_directory_path() / "troupe-secrets-XXXXXX").string();
  REQUIRE(::mkdtemp(home.data()) != nullptr);
  KJ_DEFER(fs::remove_all(home));
  const auto directory = home + "/secrets";
  // This is the layout of a secret volume in Kubernetes.
  fs::create_directories(directory + "/..2026_11_22");
  fs::create_directory_symlink("..2026_11_22", directory + "/..data");
  fs::create_symlink("..data/LINKED", directory + "/LINKED");
  std::ofstream{directory + "/..data/LINKED"} << "one\ntwo\n\r\n";
  std::ofstream{directory + "/EMPTY"} << "";
  const variables expected{{"EMPTY", ""}, {"LINKED", "one\ntwo\n"}};
  CHECK(read_secrets(directory, {"LINKED", "EMPTY"}).value() == expected);
  CHECK(read_secrets("", {}).ok());
  CHECK_FALSE(read_secrets("", {"EMPTY"}).ok());

  std::ofstream{home + "/outside"} << "value";
  std::ofstream{directory + "/LARGE"} << std::string(max_secret_bytes + 1, 'x');
  std::ofstream{directory + "/ZERO"} << std::string(1, '\0');
  REQUIRE(::mkfifo((directory + "/PIPE").c_str(), 0600) == 0);
  const std::vector<std::string> unusable{"../outside", home + "/outside", "..data/LINKED", "",
                                          "ABSENT",     "LARGE",           "ZERO",          "PIPE"};
  for (const auto& name : unusable) {
    CAPTURE(name);
    CHECK_FALSE(read_secrets(directory, {name}).ok());
  }
}

}  // namespace scheduler::worker
