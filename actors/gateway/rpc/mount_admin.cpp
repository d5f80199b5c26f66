#include "actors/gateway/rpc/mount_admin.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::rpc {
namespace {

constexpr std::uint32_t mount_batch_znodes = 500, mount_sample_names = 10;
constexpr std::size_t max_shown_timer_key = 200;
constexpr freshness newest_state{freshness::kind::max_lag, {}, {}};

error_code mount_error_in(const outcome& result) {
  const auto* const cause = std::get_if<problem>(&result.what);
  if (cause == nullptr) return error_code::ok;
  return cause->error == error_code::ok ? error_code::limit_exceeded : cause->error;
}

/// Reports the first error but `no_node`, and returns true if there is one.
bool reports_mount_error(const std::vector<outcome>& results, const mount_admin::completion& done) {
  for (const auto& result : results) {
    const auto error = mount_error_in(result);
    if (error == error_code::ok || error == error_code::no_node) continue;
    done({0, error, std::get<problem>(result.what).text});
    return true;
  }
  return false;
}

/// A missing znode has no children.
name_page children_in(outcome& listing) {
  auto* const page = std::get_if<name_page>(&listing.what);
  return page != nullptr ? std::move(*page) : name_page{};
}

operation count_subtree(std::string path, freshness age = {}) {
  return {read_op{get_all_children_number_op{std::move(path)}}, age, 0};
}

std::int64_t subtree_size_in(const outcome& count) {
  const auto* const read = std::get_if<read_result>(&count.what);
  return read != nullptr && read->error == error_code::ok ? std::int64_t{read->number} + 1 : 0;
}

role::api::reply mount_document(const nlohmann::json& document) {
  const auto text = document.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  return {.value = blob{std::string_view{text}}};
}

role::api::reply invalid_mount() {
  return {0, error_code::bad_arguments, "this path cannot be a mount; give one such as /orders"};
}

bool can_be_mount(const std::string& path) {
  return is_valid_path(path) && path != "/" && !is_at_or_below(path, "/zookeeper");
}

/// A timer's name begins with its due time (docs/internals/formats.md).
void count_timer(nlohmann::json& handler, std::string_view id, std::string_view key,
                 wall_time now) {
  const auto due_ms = take_number<std::int64_t>(id).value_or(0);
  const auto due_in_ms = std::max<std::int64_t>(due_ms, 0) - now.ms;
  if (handler.is_null()) {
    handler = {{"first_due_in_ms", due_in_ms},
               {"first_key", std::string{key.substr(0, max_shown_timer_key)}}};
  }
  handler["timers"] = handler.value("timers", 0) + 1;
  handler["overdue"] = handler.value("overdue", 0) + (due_in_ms < 0 ? 1 : 0);
}

}  // namespace

const char* audit_name_of(const mount_request& request) {
  if (const auto* const timers = std::get_if<timers_request>(&request))
    return timers->drop.empty() ? "list_timers" : "drop_timers";
  return std::get<purge_request>(request).apply ? "purge_mount" : "plan_purge";
}

void mount_admin::execute(const timers_request& request, const completion& done) {
  if (!can_be_mount(request.mount)) return done(invalid_mount());
  // The handler of sessions' ends is the plugin's, and a rollback can remove it.
  if (request.drop.starts_with("sdk.") && request.drop != "sdk.session_end") {
    return done(
        {0, error_code::bad_arguments,
         formatted("the SDK needs the timers of {}; remove the cause of their failure instead",
                   request.drop)});
  }
  const auto parent = private_znodes::child(request.mount, private_znodes::timers);
  const list_op listing{parent, "", request.after, mount_batch_znodes, false, true};
  submit_({operation{listing, newest_state, 0}}, [this, request, done,
                                                  parent](std::vector<outcome>& results) {
    if (reports_mount_error(results, done)) return;
    const auto page = children_in(results.front());
    const auto now = known_.time ? known_.time->elapsed(clock_) : clock_.wall();
    auto handlers = nlohmann::json::object();
    std::vector<std::string> dropped;
    for (std::size_t i = 0; i < page.nodes.size(); ++i) {
      const auto data = page.nodes[i].data.view();
      const std::string handler{data.substr(0, data.find('\n'))};
      if (!request.drop.empty() && handler == request.drop)
        dropped.push_back(parent + "/" + page.names[i]);
      else
        count_timer(handlers[handler], page.names[i],
                    data.substr(std::min(handler.size() + 1, data.size())), now);
    }
    // If all timers of the page have fired meanwhile, the same position gives the next ones.
    if (page.more && page.names.empty()) return execute(request, done);
    const auto next = page.more ? page.names.back() : std::string{};
    delete_subtrees(dropped, done, [request, done, handlers, next](std::int64_t count) {
      if (count > 0)
        sdk::log::info("recipe_timers_dropped",
                       {{"mount", request.mount}, {"handler", request.drop}, {"timers", count}});
      done(mount_document({{"handlers", handlers}, {"dropped", count}, {"next", next}}));
    });
  });
}

std::string mount_admin::purge_obstacle(const std::string& path) const {
  const auto in_use = [&path](const std::string& member, const auto& mounts) -> std::string {
    for (const auto& entry : mounts) {
      if (is_at_or_below(path, entry.first) || is_at_or_below(entry.first, path))
        return formatted("{} serves the mount {}; first remove that recipe from the deployment "
                         "file of every member",
                         member, entry.first);
    }
    return {};
  };
  if (auto text = in_use("this server", known_.mounts->own()); !text.empty()) return text;
  for (const auto& [id, other] : known_.mounts->others()) {
    const auto member = formatted("member {}", id.value);
    if (!other.is_current)
      return member + " has not reported its mounts, and may serve this one; start it, or remove "
                      "it from the ensemble";
    if (auto text = in_use(member, other.mounts); !text.empty()) return text;
  }
  return {};
}

void mount_admin::execute(const purge_request& request, const completion& done) {
  const auto& mount = request.mount;
  if (!known_.mounts) return done({0, error_code::unimplemented});
  if (!can_be_mount(mount)) return done(invalid_mount());
  if (const auto obstacle = purge_obstacle(mount); !obstacle.empty())
    return done({0, error_code::bad_arguments, obstacle});
  std::vector<operation> reads{
      count_subtree(mount, newest_state), count_subtree(private_znodes::root(mount), newest_state),
      operation{list_op{mount, "", "", mount_sample_names}, newest_state, 0}};
  submit_(std::move(reads), [this, request, done](std::vector<outcome>& results) {
    if (reports_mount_error(results, done)) return;
    const auto znodes = subtree_size_in(results[0]);
    const bool is_mount = subtree_size_in(results[1]) > 0;
    if (znodes == 0)
      return done({0, error_code::no_node, "there is no such znode; check the path"});
    const auto answer = [request, done, znodes, is_mount,
                         names = children_in(results[2]).names](std::int64_t count) {
      if (count >= znodes) sdk::log::info("mount_purged", {{"mount", request.mount}});
      done(mount_document(
          {{"znodes", znodes}, {"deleted", count}, {"children", names}, {"is_mount", is_mount}}));
    };
    if (!request.apply) return answer(0);
    if (!is_mount && !request.force) {
      return done({0, error_code::bad_arguments,
                   "it has no child .sdk, so it may hold an application's data; if a recipe was "
                   "mounted there, add --force"});
    }
    if (znodes <= mount_batch_znodes) return delete_subtrees({request.mount}, done, answer);
    delete_below(request.mount, done, answer);
  });
}

/// The data version and `.sdk` itself go with the last batch. An interrupted purge therefore leaves
/// a subtree that is still known as a mount, and that no older plugin runs on.
void mount_admin::delete_below(const std::string& parent, const completion& failed,
                               const deletion& then) {
  const list_op listing{parent, "", "", mount_batch_znodes};
  submit_({operation{listing, {}, 0}}, [this, parent, failed, then](std::vector<outcome>& listed) {
    if (reports_mount_error(listed, failed)) return;
    auto paths = children_in(listed.front()).names;
    if (paths.empty()) return then(0);
    if (paths.size() > 1)
      std::erase(paths, private_znodes::is_root(parent) ? private_znodes::version
                                                        : private_znodes::root_name);
    if (paths.front() == private_znodes::root_name)
      return delete_below(private_znodes::root(parent), failed, then);
    std::vector<operation> counts;
    counts.reserve(paths.size());
    for (auto& path : paths)
      counts.push_back(count_subtree(path.insert(0, parent + "/")));
    submit_(std::move(counts), [this, paths, failed, then](std::vector<outcome>& sizes) {
      if (reports_mount_error(sizes, failed)) return;
      std::vector<std::string> batch;
      std::int64_t znodes = 0;
      for (std::size_t i = 0; i < paths.size(); ++i) {
        znodes += subtree_size_in(sizes[i]);
        if (znodes <= mount_batch_znodes) batch.push_back(paths[i]);
      }
      if (batch.empty()) return delete_below(paths.front(), failed, then);
      delete_subtrees(batch, failed, then);
    });
  });
}

/// Each subtree is a write of its own, so one that has just gone does not fail the others.
void mount_admin::delete_subtrees(const std::vector<std::string>& paths, const completion& failed,
                                  const deletion& then) {
  if (paths.empty()) return then(0);
  std::vector<operation> writes;
  writes.reserve(paths.size());
  for (const auto& path : paths) {
    script_op script;
    script.steps.push_back({delete_tree_op{path, mount_batch_znodes}});
    writes.push_back({write_op{std::move(script)}, {}, 0});
  }
  submit_(std::move(writes), [failed, then](std::vector<outcome>& results) {
    if (reports_mount_error(results, failed)) return;
    std::int64_t count = 0;
    for (const auto& result : results) {
      const auto* const steps = std::get_if<std::vector<write_result>>(&result.what);
      if (steps == nullptr || steps->empty() || steps->back().error == error_code::no_node)
        continue;
      if (steps->back().error != error_code::ok) return failed({0, steps->back().error});
      count += steps->back().number;
    }
    then(count);
  });
}

}  // namespace troupe::rpc
