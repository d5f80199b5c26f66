#include "methods.hpp"

#include <algorithm>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "schemas/topic.capnp.h"

namespace topics {
namespace {

namespace api = troupe::api::topics;
using api::Topics;
using sdk::view_of;
using troupe::error_code;

constexpr std::size_t max_batch = 500;
constexpr std::size_t max_publish_bytes = std::size_t{3} << 20U;
constexpr std::size_t max_text_bytes = 256;

topic_store open_topic(sdk::txn& txn, const settings& options, capnp::Text::Reader name,
                       std::initializer_list<troupe::permission> wanted) {
  topic_store topic{txn, options, view_of(name)};
  for (const auto permission : wanted)
    txn.require(topic.root(), permission);
  if (!topic.exists()) txn.require_trimmed_name(topic.root());
  topic.require_valid();
  return topic;
}

/// A group has the path `TOPIC/GROUP` for grants, and the ACL of its topic.
template <class Params>
topic_store open_for_group(sdk::txn& txn, const settings& options, Params params) {
  topic_store topic{txn, options, view_of(params.getTopic())};
  txn.require(topic.root(), troupe::permission_read);
  txn.require_at_parent(topic.root() / params.getGroup(), troupe::permission_write);
  if (!topic.exists()) txn.require_trimmed_name(topic.root());
  topic.require_valid();
  return topic;
}

/// For a call that skips or repeats a group's messages. It asks for no grant on the topic.
template <class Params>
topic_store open_for_group_admin(sdk::txn& txn, const settings& options, Params params) {
  topic_store topic{txn, options, view_of(params.getTopic())};
  const auto group = topic.root() / params.getGroup();
  txn.require_grant(group, troupe::grant_admin);
  txn.require_at_parent(group, troupe::permission_read);
  txn.require_at_parent(group, troupe::permission_write);
  topic.require_valid();
  return topic;
}

void check_offset(const topic_store& topic, std::int64_t offset) {
  if (offset >= 0 && offset <= topic.next()) return;
  sdk::txn::refuse(
      error_code::bad_arguments,
      troupe::formatted("the offset {} is outside the topic {}, whose next offset is {}{}; use an "
                        "offset from 0 to that one",
                        offset, topic.name(), topic.next(),
                        topic.is_restored() ? "; a restore may have lost later messages" : ""));
}

// ---------------------------------------------------------------- messages

std::vector<api::NewMessage::Reader> messages_of(Topics::PublishParams::Reader params,
                                                 const topic_store& topic) {
  if (!params.hasMessages()) return {params.getMessage()};
  if (params.getMessage().hasData() || params.getMessage().hasDedupId())
    sdk::txn::refuse(error_code::bad_arguments,
                     "a publish with the field `messages` takes data and dedup_id only inside each "
                     "message; move them there");
  sdk::txn::check_limit("the maximum number of messages in a batch", params.getMessages().size(),
                        max_batch, topic.root());
  std::vector<api::NewMessage::Reader> all;
  std::size_t bytes = 0;
  for (const auto given : params.getMessages())
    bytes += all.emplace_back(given).getData().size();
  sdk::txn::check_limit("the maximum size of a batch in bytes", bytes, max_publish_bytes,
                        topic.root());
  return all;
}

void publish(sdk::txn& txn, const settings& options, Topics::PublishParams::Reader params,
             Topics::PublishResults::Builder results) {
  auto topic = open_topic(txn, options, params.getTopic(), {troupe::permission_create});
  const auto all = messages_of(params, topic);
  topic.ensure_exists();
  auto offsets = results.initOffsets(static_cast<unsigned>(all.size()));
  for (unsigned i = 0; i < all.size(); ++i) {
    if (!all[i].hasData())
      sdk::txn::refuse(error_code::bad_arguments, "a message needs data; set the field `data`");
    const auto dedup_id = view_of(all[i].getDedupId());
    sdk::txn::check_limit("the maximum length of a dedup_id", dedup_id.size(), max_text_bytes,
                          topic.root());
    const auto key = topic.generation() + "/" + std::string{dedup_id};
    if (const auto first = dedup_id.empty() ? std::nullopt : txn.recall(key)) {
      offsets.set(i, std::stoll(*first));
      results.setDuplicates(results.getDuplicates() + 1);
      continue;
    }
    offsets.set(i, topic.append(view_of(all[i].getData())));
    if (!dedup_id.empty()) txn.remember(key, std::to_string(offsets[i]), options.dedup_window);
  }
  txn.count(options.duplicate, results.getDuplicates());
  topic.save();
}

void publish_from_recipe(sdk::txn& txn, const settings& options,
                         const troupe::recipe_message& sent) {
  topic_store topic{txn, options, sent.target};
  txn.require(topic.root(), troupe::permission_create);
  if (!topic.exists()) txn.require_trimmed_name(topic.root());
  topic.require_valid();
  topic.check_size(sent.data);
  if (sent.check_only) return;
  topic.ensure_exists();
  topic.append(sent.data);
  topic.save();
}

/// Returns false if there is nothing to report.
bool write_page(topic_store& topic, std::int64_t offset, std::uint32_t max,
                api::Page::Builder page) {
  if (max == 0) sdk::txn::refuse(error_code::bad_arguments, "max must be at least 1");
  sdk::txn::check_limit("the maximum number of messages in a batch", max, max_batch, topic.root());
  check_offset(topic, offset);
  const auto start = std::max(offset, topic.first());
  std::vector<troupe::tree_view::node_facts> found;
  std::size_t bytes = 0;
  for (auto next = start; next < topic.next() && found.size() < max; ++next) {
    auto message = topic.message(next);
    bytes += message.data.size();
    if (bytes > max_data_bytes && !found.empty()) break;
    found.push_back(std::move(message));
  }
  auto messages = page.initMessages(static_cast<unsigned>(found.size()));
  for (unsigned i = 0; i < messages.size(); ++i) {
    messages[i].setOffset(start + i);
    messages[i].setData(sdk::data_of(found[i].data.view()));
    messages[i].setTimeMs(found[i].stat.ctime_ms);
  }
  page.setNextOffset(start + messages.size());
  page.setMissed(start - offset);
  return page.getNextOffset() != offset;
}

void read_messages(sdk::txn& txn, const settings& options, Topics::ReadParams::Reader params,
                   Topics::ReadResults::Builder results) {
  auto topic = open_topic(txn, options, params.getTopic(), {troupe::permission_read});
  const auto known = params.getGeneration();
  auto offset = params.getOffset();
  if (offset == -1) {
    offset = topic.first();
  } else if (known == 0) {
    results.setReused(topic.reused_before(offset));
  } else if (known != topic.reported_generation()) {
    const auto shared = topic.shared_with(known);
    offset = shared ? std::min(offset, *shared) : topic.first();
    results.setRestored(shared.has_value());
    results.setLost(shared ? params.getOffset() - offset : 0);
  }
  results.setGeneration(topic.reported_generation());
  // A loss alone does not end the wait, because a reader takes an empty page for the wait's end.
  if (!write_page(topic, offset, params.getMax(), results.initPage())) txn.wait_for(topic.header());
}

// ---------------------------------------------------------------- groups

bool is_active(sdk::txn& txn, const topic_store& topic, std::string_view group,
               std::uint64_t token) {
  const auto consumer = txn.find(topic.consumer(group));
  return consumer && consumer->stat.czxid.value == token;
}

/// Consumers join again by themselves if the error names the list of restores.
void refuse_if_restored(sdk::txn& txn, std::string_view group, std::uint64_t token) {
  const std::string path{troupe::restores_path};
  const auto listed = txn.find(sdk::znode{path});
  const auto restores = troupe::decode_restores(listed ? listed->data.view() : "");
  if (restores.empty() || token > restores.back().token_floor()) return;
  throw troupe::decision_refused{
      error_code::fenced,
      troupe::formatted("this consumer joined the group {} before a restore ({}), which may have "
                        "lost messages and commits; join again",
                        group, path),
      {.path = path}};
}

/// Returns the group's cursor.
std::int64_t require_active(sdk::txn& txn, topic_store& topic, std::string_view group,
                            std::uint64_t token) {
  if (is_active(txn, topic, group, token)) return topic.cursor(group).value();
  refuse_if_restored(txn, group, token);
  sdk::txn::refuse(
      error_code::fenced,
      troupe::formatted(
          "this consumer is not active in the group {}, for example because its session has ended, "
          "another consumer has taken over, or the cursor was moved; join again",
          group));
}

/// Also ends the consumer's waiting `fetch`.
void fence(sdk::txn& txn, topic_store& topic, std::string_view group) {
  if (txn.find(topic.consumer(group)) && txn.remove_some(topic.consumer(group))) topic.save();
}

void join(sdk::txn& txn, const settings& options, Topics::JoinParams::Reader params,
          Topics::JoinResults::Builder results) {
  auto topic = open_for_group(txn, options, params);
  const auto group = view_of(params.getGroup());
  sdk::txn::check_limit("the maximum length of a consumer's name", params.getConsumer().size(),
                        max_text_bytes, topic.root());
  const auto name = params.getConsumer().size() > 0 ? std::string{view_of(params.getConsumer())}
                                                    : "session " + troupe::to_string(txn.session());
  // A consumer may start before the first publisher.
  if (!topic.exists()) txn.require_at_parent(topic.root() / group, troupe::permission_create);
  topic.ensure_exists();
  if (!topic.cursor(group)) {
    topic.set_cursor(group, params.getFrom() == api::Start::LATEST ? topic.next() : topic.first());
    topic.trim_consumed();
  }
  const auto node = topic.consumer(group);
  const auto active = txn.find(node);
  if (!active || active->stat.ephemeral_owner != txn.session() || active->data.view() != name) {
    if (active && !params.getTakeover()) return txn.wait_for(node);
    if (active) txn.count(options.takeovers);
    fence(txn, topic, group);
    txn.ensure(sdk::znode{std::string{troupe::parent_path(node.path())}});
    txn.create_ephemeral(node, name);
  }
  txn.keep_results();  // Also for a consumer that was active already, and may leave next.
  results.setActive(true);
  results.setToken(txn.find(node).value().stat.czxid.value);
  results.setOffset(topic.cursor(group).value());
}

void fetch(sdk::txn& txn, const settings& options, Topics::FetchParams::Reader params,
           Topics::FetchResults::Builder results) {
  auto topic = open_topic(txn, options, params.getTopic(), {troupe::permission_read});
  const auto cursor = require_active(txn, topic, view_of(params.getGroup()), params.getToken());
  const auto offset = params.getOffset() == -1 ? cursor : params.getOffset();
  if (!write_page(topic, offset, params.getMax(), results.initPage())) txn.wait_for(topic.header());
}

void commit(sdk::txn& txn, const settings& options, Topics::CommitParams::Reader params,
            Topics::CommitResults::Builder /*results*/) {
  auto topic = open_for_group(txn, options, params);
  const auto cursor = require_active(txn, topic, view_of(params.getGroup()), params.getToken());
  check_offset(topic, params.getOffset());
  if (params.getOffset() <= cursor) return;
  topic.set_cursor(view_of(params.getGroup()), params.getOffset());
  topic.trim_consumed();
}

void leave(sdk::txn& txn, const settings& options, Topics::LeaveParams::Reader params,
           Topics::LeaveResults::Builder /*results*/) {
  const auto topic = open_for_group(txn, options, params);
  const auto group = view_of(params.getGroup());
  if (is_active(txn, topic, group, params.getToken())) txn.remove(topic.consumer(group));
}

std::int64_t seek_target(topic_store& topic, std::string_view to, std::int64_t time_ms) {
  if (to.empty() && time_ms >= 0) return topic.offset_at(time_ms);
  if (time_ms != -1)
    sdk::txn::refuse(error_code::bad_arguments,
                     "give either `to` or a `time_ms` of 0 or more, not both");
  if (to == "earliest") return topic.first();
  if (to == "latest") return topic.next();
  const auto offset = troupe::parse_number<std::int64_t>(to);
  if (!offset)
    sdk::txn::refuse(error_code::bad_arguments,
                     "the position must be earliest, latest, an offset or a time; a method call "
                     "gives a time in `time_ms`");
  check_offset(topic, *offset);
  return *offset;
}

void seek(sdk::txn& txn, const settings& options, Topics::SeekParams::Reader params,
          Topics::SeekResults::Builder results) {
  auto topic = open_for_group_admin(txn, options, params);
  topic.require_exists();
  results.setOffset(seek_target(topic, view_of(params.getTo()), params.getTimeMs()));
  if (!params.getCreate() && !txn.find(topic.groups() / params.getGroup()) &&
      txn.has_level(troupe::feature_level::v0_9))
    sdk::txn::refuse(error_code::no_node,
                     troupe::formatted("the topic {} has no group {}; `troupe topic show` lists "
                                       "its groups, and --create (in a call, `create`) adds one",
                                       topic.name(), params.getGroup()));
  topic.set_cursor(view_of(params.getGroup()), results.getOffset());
  fence(txn, topic, view_of(params.getGroup()));
  topic.trim_consumed();
}

void delete_group(sdk::txn& txn, const settings& options, Topics::DeleteGroupParams::Reader params,
                  Topics::DeleteGroupResults::Builder /*results*/) {
  auto topic = open_for_group_admin(txn, options, params);
  const std::string group{view_of(params.getGroup())};
  topic.require_exists();
  if (!txn.find(topic.groups() / group))
    sdk::txn::refuse(
        error_code::no_node,
        troupe::formatted("the topic {} has no group {}; `troupe topic show` lists its groups",
                          topic.name(), group));
  if (!txn.remove_some(topic.groups() / group)) return txn.run_again();
  fence(txn, topic, group);
  topic.trim_consumed();
}

// ---------------------------------------------------------------- administration

void write_stats(const topic_store& topic, api::Stats::Builder stats) {
  stats.setTopic(topic.name());
  stats.setFirstOffset(topic.first());
  stats.setNextOffset(topic.next());
  stats.setMessages(topic.next() - topic.first());
  stats.setBytes(topic.bytes());
  stats.setGeneration(topic.reported_generation());
  auto limits = stats.initRetention();
  limits.setMaxMessages(topic.limits().max_messages);
  limits.setMaxBytes(topic.limits().max_bytes);
  limits.setMaxAgeMs(topic.limits().max_age_ms);
}

void stats(sdk::txn& txn, const settings& options, Topics::StatsParams::Reader params,
           Topics::StatsResults::Builder results) {
  auto topic = open_topic(txn, options, params.getTopic(), {troupe::permission_read});
  topic.require_exists();
  write_stats(topic, results.initStats());
  const auto cursors = topic.cursors();
  auto groups = results.initGroups(static_cast<unsigned>(cursors.size()));
  unsigned count = 0;
  for (const auto& [name, cursor] : cursors) {
    auto group = groups[count++];
    group.setGroup(name);
    group.setOffset(cursor);
    group.setLag(topic.next() - cursor);
    group.setMissed(std::max<std::int64_t>(topic.first() - cursor, 0));
    if (const auto consumer = txn.find(topic.consumer(name)))
      group.setConsumer(std::string{consumer->data.view()});
  }
}

void configure(sdk::txn& txn, const settings& options, Topics::ConfigureParams::Reader params,
               Topics::ConfigureResults::Builder /*results*/) {
  auto topic = open_topic(txn, options, params.getTopic(), {troupe::permission_admin});
  // A gateway of release 0.8.0 sends no `reset`, so its zeroes can be explicit.
  const bool keeps_omitted = params.hasReset() || txn.has_level(troupe::feature_level::v0_9);
  const auto chosen = [&](api::Limit limit, std::int64_t retention::* field, const char* option,
                          std::int64_t value) -> std::int64_t {
    bool is_reset = false;
    for (const auto named : params.getReset())
      is_reset = is_reset || named == limit;
    if (value == 0) return keeps_omitted && !is_reset ? topic.own_limits().*field : 0;
    if (is_reset)
      sdk::txn::refuse(error_code::bad_arguments,
                       "reset names a limit that the call also sets; remove one of the two");
    if (value < 0)
      sdk::txn::refuse(error_code::bad_arguments,
                       "a retention limit cannot be negative; use 0 for the default");
    sdk::txn::check_limit(option, static_cast<std::uint64_t>(value),
                          static_cast<std::uint64_t>(options.limits.*field), topic.root());
    return value;
  };
  const auto given = params.getRetention();
  if (!topic.exists()) txn.require(topic.root(), troupe::permission_create);
  topic.ensure_exists();
  topic.set_retention({chosen(api::Limit::MAX_MESSAGES, &retention::max_messages,
                              "the mount's max_messages", given.getMaxMessages()),
                       chosen(api::Limit::MAX_BYTES, &retention::max_bytes, "the mount's max_bytes",
                              given.getMaxBytes()),
                       chosen(api::Limit::MAX_AGE_MS, &retention::max_age_ms,
                              "the mount's max_age in ms", given.getMaxAgeMs())});
  topic.save();
}

void list(sdk::txn& txn, const settings& options, Topics::ListParams::Reader params,
          Topics::ListResults::Builder results) {
  const auto [names, next] = txn.readable_page(txn.mount(), 100, view_of(params.getAfter()));
  results.setNext(next);
  auto all = results.initTopics(static_cast<unsigned>(names.size()));
  for (unsigned i = 0; i < all.size(); ++i)
    write_stats(topic_store{txn, options, names[i]}, all[i]);
}

void erase(sdk::txn& txn, const settings& options, Topics::DeleteParams::Reader params,
           Topics::DeleteResults::Builder /*results*/) {
  topic_store topic{txn, options, view_of(params.getTopic())};
  txn.require_grant(topic.root(), troupe::grant_admin);
  txn.require(topic.root(), troupe::permission_delete);
  txn.require_at_parent(topic.root(), troupe::permission_delete);
  if (!topic.is_corrupt()) topic.require_exists();
  if (!topic.erase()) txn.run_again();
}

}  // namespace

void serve_methods(sdk::recipe& recipe, const shared_settings& options) {
  using methods = Topics::Client;
  recipe.serve(&methods::publishRequest, options, publish);
  recipe.serve(&methods::readRequest, options, read_messages);
  recipe.serve(&methods::joinRequest, options, join);
  recipe.serve(&methods::fetchRequest, options, fetch);
  recipe.serve(&methods::commitRequest, options, commit);
  recipe.serve(&methods::leaveRequest, options, leave);
  recipe.serve(&methods::seekRequest, options, seek);
  recipe.serve(&methods::statsRequest, options, stats);
  recipe.serve(&methods::configureRequest, options, configure);
  recipe.serve(&methods::listRequest, options, list);
  recipe.serve(&methods::deleteGroupRequest, options, delete_group);
  recipe.serve(&methods::deleteRequest, options, erase);
  recipe.on_message([options](sdk::txn& txn, const troupe::recipe_message& sent) {
    publish_from_recipe(txn, *options, sent);
  });
}

}  // namespace topics
