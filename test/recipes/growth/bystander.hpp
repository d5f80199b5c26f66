/// A team with few names, which it uses once a week.
#pragma once

#include <chrono>
#include <map>
#include <stdexcept>
#include <string>

#include "test/recipes/growth/team.hpp"

namespace troupe::test::growth {

/// Has mounts of its own, with the default rule for idle objects or with expiry turned off.
class bystander {
public:
  bystander(shared_site& site, bool keeps_all)
      : site_(site), name_(name_of(keeps_all)), team_(site, name_, 1), keeps_all_(keeps_all) {}

  /// For `shared_site`.
  static std::map<std::string, std::string> mounts() {
    std::map<std::string, std::string> options{{"bystander_topics", ""}};
    for (const bool keeps_all : {false, true}) {
      for (const std::string recipe : {"queues", "services", "config", "groups"})
        options[name_of(keeps_all) + "_" + recipe] =
            std::string{recipe == "groups" ? "max_views=4 " : ""} +
            (keeps_all ? "keep_idle=0s" : "");
    }
    return options;
  }

  void set_up() {
    site_.add_team(name_, std::size_t{64} << 10U);
    team_.rotate_token(std::chrono::days{400});
    visit();
    visit();
  }

  /// Returns what the team's clients have seen.
  std::string visit() {
    std::string seen;
    // As kazoo's watchers and its waiting consumer do. They stop for good at a missing znode.
    for (const auto& path :
         {object("services"), object("groups"), object("config"), object("queues") + "/entries"})
      seen +=
          std::string{to_string(watcher().read(get_children_op{path, true}).value().error)} + " ";
    use_objects();
    seen += "events=" + std::to_string(watcher().take_events().size());
    run(name_ + R"(_groups views {"group": "${team}-x", "after": )" + std::to_string(cursor_) +
        "}");
    const auto views = team_.results_of("views");
    for (const auto& view : views.at("views")) {
      cursor_ = view.at("number").get<std::int64_t>();
      seen += " view=" + std::to_string(cursor_);
    }
    return seen + " missed=" + views.at("missed").dump() + " late_group=" + join_late();
  }

private:
  static std::string name_of(bool keeps_all) { return keeps_all ? "bystander0" : "bystander1"; }
  testing::sim_client& watcher() { return site_.ensemble().client(3); }
  [[nodiscard]] std::string object(const std::string& recipe) const {
    return "/troupe/" + name_ + "_" + recipe + "/" + name_ + "-x";
  }

  void run(const std::string& step) {
    if (const auto result = team_.run(step); result.error != error_code::ok)
      throw std::runtime_error{result.text};
  }

  void use_objects() {
    team_.client().open();
    for (const auto* step :
         {R"(_services register {"service": "${team}-x", "address": "h", "port": 1})",
          R"(_services deregister {"service": "${team}-x", "id": "h:1"})",
          R"(_groups join {"group": "${team}-x", "member": "m"})",
          R"(_config set {"key": "${team}-x/key", "data": "1"})",
          R"(_config delete {"key": "${team}-x/key", "purge": true})",
          R"(_queues put {"queue": "${team}-x", "data": "1"})",
          R"(_queues purge {"queue": "${team}-x"})"})
      run(name_ + step);
    team_.client().close();
    site_.ensemble().run_for(milliseconds{200});
    // After the pause, a new leader tells the age of these objects from a younger znode.
    for (const auto* recipe : {"groups", "queues"}) {
      watcher().create(object(recipe) + "-date");
      watcher().set(object(recipe) + "-date", "");
    }
  }

  /// One group consumes a third of the quota. Returns how many of those messages the next one gets.
  std::string join_late() {
    if (keeps_all_)
      run(R"(bystander_topics configure {"topic": "${team}-x",
                                         "max_bytes": 1000000, "max_messages": 1000})");
    for (int i = 0; i < 5; ++i)
      run(R"(bystander_topics publish {"topic": "${team}-x", "data": "${filler}"})");
    run(R"(bystander_topics seek {"topic": "${team}-x", "group": "first", "to": "latest",
                                  "create": true})");
    const auto end = team_.results_of("seek").at("offset").get<int>();
    run(R"(bystander_topics seek {"topic": "${team}-x", "group": "late", "to": "earliest",
                                  "create": true})");
    run(R"(bystander_topics delete {"topic": "${team}-x"})");
    return std::to_string(end - team_.results_of("seek").at("offset").get<int>());
  }

  shared_site& site_;
  const std::string name_;
  team team_;
  const bool keeps_all_;
  std::int64_t cursor_ = 0;
};

}  // namespace troupe::test::growth
