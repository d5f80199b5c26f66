// Embeds a member, with its own logger and the environment's locale. Usage: box_office FILE LOG
//
// Each line of standard input is `ID health`, `ID metrics` or `ID COMPONENT METHOD JSON`, and gets
// the answer `ID ok TEXT` or `ID error TEXT`. The end of the input stops the member.
#include <algorithm>
#include <iostream>
#include <locale>
#include <mutex>
#include <optional>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <prometheus/text_serializer.h>
#include <spdlog/sinks/basic_file_sink.h>
#include <troupe/client/blocking_client.hpp>
#include <troupe/embed/deployment.hpp>
#include <troupe/embed/prometheus.hpp>
#include <troupe/embed/spdlog.hpp>

namespace embed = troupe::embed;

namespace {

constexpr int concurrent_requests = 32;

void print_line(std::string line) {
  static std::mutex mutex;
  std::ranges::replace(line, '\n', '\t');
  const std::lock_guard guard{mutex};
  std::cout << line << std::endl;
}

bool read_line(std::string& line) {
  static std::mutex mutex;
  const std::lock_guard guard{mutex};
  return static_cast<bool>(std::getline(std::cin, line));
}

std::string health_text(const embed::health_report& report) {
  auto text = report.status;
  for (const auto& found : report.findings)
    text += ' ' + found.name;
  return text;
}

std::string answer_to(std::istream& request, const embed::deployment& member,
                      std::optional<troupe::blocking_client>& session) {
  std::string subject, method, json;
  request >> subject >> method;
  std::getline(request, json);
  if (subject == "health") return "ok " + health_text(member.health().get());
  if (subject == "metrics") {
    const auto families = embed::prometheus_collector{member}.Collect();
    return "ok " + prometheus::TextSerializer{}.Serialize(families);
  }
  if (!session) session.emplace(member);
  const auto results = session->call(subject, method, json);
  return results ? "ok " + *results : "error " + results.error().message;
}

void serve_requests(const embed::deployment& member) {
  std::optional<troupe::blocking_client> session;
  for (std::string line, id; read_line(line);) {
    std::istringstream request{line};
    request >> id;
    print_line(id + ' ' + answer_to(request, member, session));
  }
}

embed::settings settings_with_log(const char* file) {
  const auto logger = spdlog::basic_logger_mt("box_office", file);
  logger->flush_on(spdlog::level::info);
  embed::settings settings;
  settings.log = embed::log_to(logger);
  settings.on_role = [](embed::server_role role) {
    print_line("role " + std::string{name_of(role)});
  };
  settings.on_health = [](const embed::health_report& report) {
    print_line("health " + health_text(report));
  };
  return settings;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  std::cin.tie(nullptr);
  std::locale::global(std::locale{""});
  print_line("locale " + std::to_string(0.5));

  caf::actor_system_config config;
  caf::actor_system system{config};
  embed::deployment member{system, embed::yaml::file(argv[1]), settings_with_log(argv[2])};
  std::vector<std::thread> threads(concurrent_requests);
  for (auto& thread : threads)
    thread = std::thread{[&member] { serve_requests(member); }};
  for (auto& thread : threads)
    thread.join();
  return member.stop().clean ? 0 : 1;
}
