#include "component.hpp"

#include <algorithm>
#include <chrono>
#include <memory>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/findings.hpp>
#include <troupe/sdk/foreign_znodes.hpp>
#include <troupe/sdk/idle_objects.hpp>
#include <troupe/sdk/plugin.hpp>

#include "methods.hpp"

namespace topics {

namespace private_znodes = troupe::private_znodes;

namespace {

using namespace std::chrono_literals;

std::vector<sdk::option_spec> option_specs() {
  using sdk::option_spec;
  return {
      option_spec::integer("max_topics", "Maximum number of topics in this mount.")
          .must_agree()
          .by_default(10'000)
          .between(1, 1'000'000),
      option_spec::integer("max_groups", "Maximum number of consumer groups of one topic.")
          .must_agree()
          .by_default(100)
          .between(1, 500),
      option_spec::bytes("max_message_bytes", "Maximum size of one message's data.")
          .must_agree()
          .by_default(std::int64_t{256} << 10U)
          .between(1, std::int64_t{max_data_bytes}),
      option_spec::integer("max_messages", "Maximum number of messages that each topic keeps.")
          .must_agree()
          .by_default(100'000)
          .between(1, 1'000'000'000),
      option_spec::bytes("max_bytes", "Maximum total size of the messages that each topic keeps.")
          .must_agree()
          .by_default(std::int64_t{64} << 20U)
          .between(1, std::int64_t{1} << 40U),
      option_spec::duration("max_age", "Maximum time for which a topic keeps a message.")
          .must_agree()
          .by_default(168h)
          .between(1s, 87600h),
      option_spec::duration("dedup_window",
                            "How long a repeated dedup_id is recognized as a duplicate.")
          .must_agree()
          .by_default(5min)
          .between(1s, 168h)};
}

shared_settings settings_of(sdk::recipe& recipe) {
  const auto& given = recipe.options();
  const auto events = [&](const char* event) {
    return recipe.metrics().counter("topic_events_total",
                                    "Events of topic messages and consumer groups, by kind.",
                                    {{"event", event}});
  };
  return std::make_shared<const settings>(settings{
      .max_topics = static_cast<std::uint64_t>(given.integer("max_topics")),
      .max_groups = static_cast<std::uint64_t>(given.integer("max_groups")),
      .max_message_bytes = given.bytes("max_message_bytes"),
      .limits = {given.integer("max_messages"), static_cast<std::int64_t>(given.bytes("max_bytes")),
                 given.milliseconds("max_age").count()},
      .dedup_window = given.milliseconds("dedup_window"),
      .published = events("published"),
      .duplicate = events("duplicate"),
      .trimmed = events("trimmed"),
      .takeovers = events("takeover")});
}

void define_gauges(sdk::recipe& recipe, const shared_settings& options) {
  auto& metrics = recipe.metrics();
  const auto behind = metrics.gauge(
      "topic_groups_behind_retention",
      "Consumer groups whose first uncommitted message was deleted by a retention limit.");
  recipe.measure(
      {metrics.gauge("topic_messages", "Messages that all topics keep."),
       metrics.gauge("topic_bytes", "Bytes of data that all topics keep."),
       metrics.gauge("topic_max_lag", "The highest lag of a consumer group, in messages."), behind},
      [options](sdk::txn& txn, const std::string& name, std::span<double> values) {
        topic_store topic{txn, *options, name};
        values[0] += static_cast<double>(topic.next() - topic.first());
        values[1] += static_cast<double>(topic.bytes());
        for (const auto& [group, cursor] : topic.cursors()) {
          values[2] = std::max(values[2], static_cast<double>(topic.next() - cursor));
          values[3] += cursor < topic.first() ? 1 : 0;
        }
      });
}

/// `trouble` completes "The group billing of the topic orders has".
template <class Predicate>
sdk::object_check check_groups(const shared_settings& options, const char* trouble,
                               Predicate is_affected) {
  return [=](sdk::txn& txn, const std::string& name) -> std::optional<sdk::object_trouble> {
    topic_store topic{txn, *options, name};
    std::vector<troupe::health::named_object> groups;
    for (const auto& [group, cursor] : topic.cursors())
      if (is_affected(txn, topic, group, cursor)) groups.push_back({{}, group});
    if (groups.empty()) return std::nullopt;
    const auto names = objects_text(groups);
    const bool is_single = groups.size() == 1;
    return sdk::object_trouble{
        .note = names,
        .count = groups.size(),
        .sentence =
            troupe::formatted("{}{} of the topic {}{}{}.", is_single ? "The group " : "The groups ",
                              names, name, is_single ? " has " : " have ", trouble)};
  };
}

bool is_group_stalled(sdk::txn& txn, topic_store& topic, const std::string& group,
                      std::int64_t cursor) {
  const auto unread = std::max(cursor, topic.first());
  if (unread >= topic.next()) return false;
  const auto committed = txn.find(topic.groups() / group);
  if (!committed || sdk::time_since_change(txn, committed->stat) < 10min) return false;
  return cursor < unread || sdk::time_since_change(txn, topic.message(unread).stat) >= 10min;
}

void define_findings(sdk::recipe& recipe, const shared_settings& options) {
  const auto is_behind = [](sdk::txn&, const topic_store& topic, const std::string&,
                            std::int64_t cursor) { return cursor < topic.first(); };
  sdk::report_objects(recipe,
                      {"topic_groups_behind", "consumer groups that have missed messages",
                       "run `troupe topic show`. Add consumers, or raise the topic's retention"},
                      check_groups(options, "missed messages", is_behind));
  sdk::report_objects(recipe,
                      {"topic_groups_stalled", "consumer groups that make no progress",
                       "run `troupe topic show`. Start a consumer, restart one that hangs, or "
                       "delete an unused group"},
                      check_groups(options,
                                   "committed none of the waiting messages for ten minutes",
                                   is_group_stalled));
}

/// Handles some topics, and returns the name of the last one.
std::string restore_topics(sdk::txn& txn, const settings& options, std::uint32_t epoch,
                           std::string after) {
  constexpr std::size_t max_writes = 200;
  const auto names = txn.children(txn.private_data() / "topics", max_writes, after);
  if (names.empty()) return {};
  for (auto name = names.begin(); name != names.end() && txn.writes() < max_writes; ++name) {
    after = *name;
    if (after.size() <= sdk::znode::max_name_bytes && after != private_znodes::root_name)
      topic_store{txn, options, after}.note_restore(epoch);
  }
  return after;
}

void offer_consumed_messages(sdk::recipe& recipe, const shared_settings& options) {
  const auto inspect = [options](sdk::txn& txn, const sdk::znode& root, sdk::idle_clock&) {
    return topic_store{txn, *options, root.name()}.consumed();
  };
  const auto remove = [options](sdk::txn& txn, const sdk::znode& root, sdk::idle_clock&) {
    topic_store{txn, *options, root.name()}.trim_consumed(troupe::room_access::fill::nine_tenths);
    return 0;
  };
  // Deleting messages does not lower the number of topics.
  const auto no_limit = [](sdk::txn& txn) {
    return sdk::shared_limit{"", UINT64_MAX, txn.private_data(), txn.mount()};
  };
  constexpr std::size_t page = 16;  // A topic can have 500 cursors.
  // Consumed messages need no idle time, so the period only sets the pause between passes.
  sdk::remove_idle_objects(recipe, {.period = 20s},
                           {.inspect = inspect,
                            .remove = remove,
                            .limit = no_limit,
                            .list = sdk::list_children({}, page),
                            .record = {}});
}

void define(sdk::recipe& recipe) {
  const auto options = settings_of(recipe);
  recipe.hold_bulk_data();
  recipe.support_quotas(
      {{private_znodes::relative_data("topics")},
       {.parent = private_znodes::relative_data("contents"), .named_by_data = true}});
  serve_methods(recipe, options);
  offer_consumed_messages(recipe, options);
  sdk::report_limits(recipe, "reached max_topics",
                     [options](sdk::txn& txn) { return std::vector{topic_limit(txn, *options)}; });
  recipe.on_restore(
      [options](sdk::txn& txn, const troupe::restore_info& restore, const std::string& after) {
        return restore_topics(txn, *options, restore.epoch, after);
      });
  // Topics from below feature level 4 lack the name that quotas need.
  recipe.patrol(10s, [options](sdk::txn& txn, const std::string& after) {
    constexpr std::size_t page = 16;
    const auto names = txn.children(txn.private_data() / "topics", page, after);
    for (const auto& name : names)
      if (name.size() <= sdk::znode::max_name_bytes && name != private_znodes::root_name)
        topic_store{txn, *options, name}.name_contents();
    return names.size() < page ? std::string{} : names.back();
  });
  recipe.on_timer(trim_timer, [options](sdk::txn& txn, const std::string& name) {
    if (topic_store topic{txn, *options, name}; topic.exists()) topic.save();
  });
  recipe.on_batch(erase_batch, [](sdk::txn& txn, const std::string& generation) {
    return txn.remove_some(contents_of(txn, generation)) ? sdk::progress::done
                                                         : sdk::progress::more;
  });
  recipe.authorize_writes(sdk::require_admin_for_objects);
  recipe.guard_children(
      [options](sdk::txn& txn, const std::string& name) -> std::optional<std::string> {
        const topic_store topic{txn, *options, name};
        if (!topic.exists() && !topic.is_corrupt()) return std::nullopt;
        return "this znode holds the ACL of a topic; use `troupe topic delete`";
      });
  define_gauges(recipe, options);
  define_findings(recipe, options);
}

}  // namespace

void register_types(sdk::catalog& types) {
  types.add(sdk::recipe_type({.name = "recipe.topic",
                              .summary = "Ordered logs of messages with consumer groups.",
                              .options = option_specs(),
                              .define = define}));
}

}  // namespace topics

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION, "Topics", topics::register_types)
