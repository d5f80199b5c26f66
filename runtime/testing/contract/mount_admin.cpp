#include "runtime/testing/contract/mount_admin.hpp"

#include <stdexcept>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::testing {
namespace {

/// Neither UTF-8, JSON, a number nor a Cap'n Proto message.
constexpr std::string_view garbage_bytes = "\xff\xfe{garbage\n";
constexpr milliseconds quiet_period{50};
constexpr int max_settle_rounds = 100;

void require_ok(error_code error, const std::string& action) {
  if (error != error_code::ok)
    throw std::runtime_error{formatted("cannot {}: {}", action, to_string(error))};
}

error_code outcome_of(const sim_client::write_answer& answer) {
  return answer ? answer->front().error : error_code::operation_timeout;
}

}  // namespace

std::string first_difference(const mount_image& before, const mount_image& after,
                             bool count_rewrites) {
  for (const auto& [path, node] : after) {
    const auto old = before.find(path);
    if (old == before.end() || old->second.stat.czxid != node.stat.czxid ||
        old->second.data.view() != node.data.view() ||
        (count_rewrites && old->second.stat.mzxid != node.stat.mzxid))
      return path;
  }
  for (const auto& [path, node] : before)
    if (!after.contains(path)) return path;
  return {};
}

mount_admin::mount_admin(sim_ensemble& ensemble, std::uint32_t member, std::string mount)
    : ensemble_(ensemble), client_(ensemble.client(member)), mount_(std::move(mount)) {
  client_.act_as({{"super", ""}});
}

mount_image mount_admin::read_image() {
  require_ok(outcome_of(client_.write(sync_op{"/"})), "sync");
  mount_image image;
  for (std::vector<std::string> pending{mount_}; !pending.empty();) {
    const auto path = std::move(pending.back());
    pending.pop_back();
    // A timer of the SDK advances the cursor.
    if (path == private_znodes::child(mount_, private_znodes::cursor)) continue;
    auto node = client_.read(get_data_op{path});
    if (node && node->error == error_code::no_node) continue;
    require_ok(node ? node->error : error_code::operation_timeout, "read " + path);
    if (node->stat.num_children > 0) {
      const auto prefix = path + "/";
      for (const auto& name : client_.children(path))
        pending.push_back(prefix + name);
    }
    image.emplace(path, *std::move(node));
  }
  return image;
}

mount_image mount_admin::settle() {
  auto image = read_image();
  std::string changed;
  for (int round = 0; round < max_settle_rounds; ++round) {
    ensemble_.run_for(quiet_period);
    auto next = read_image();
    changed = first_difference(image, next);
    if (changed.empty()) return next;
    image = std::move(next);
  }
  throw std::runtime_error{changed + " keeps changing; give the samples longer timers"};
}

void mount_admin::ensure(const std::string& path) {
  if (client_.get(path)) return;
  ensure(std::string{parent_path(path)});
  require_ok(client_.create(path), "create " + path);
}

void mount_admin::put(const std::string& path, std::string_view data) {
  ensure(path);
  require_ok(client_.set(path, data), "write " + path);
}

void mount_admin::fill(std::size_t max_bytes) {
  ensure(ballast());
  // A binary search finds the largest ballast, however the tree counts bytes.
  std::size_t fits = 0;
  for (std::size_t too_large = max_bytes + 1; too_large - fits > 1;) {
    const auto size = (fits + too_large) / 2;
    const auto error = client_.set(ballast(), std::string(size, 'b'));
    if (error != error_code::not_read_only) require_ok(error, "write " + ballast());
    (error == error_code::ok ? fits : too_large) = size;
  }
}

void mount_admin::remove_ballast() { require_ok(client_.remove(ballast()), "delete " + ballast()); }

void mount_admin::restrict_to(const identity& owner) {
  ensure(mount_);
  const acl only_owner{{permission_all, owner}};
  for (const auto& [path, node] : settle()) {
    if (is_at_or_below(path, private_znodes::root(mount_))) continue;
    require_ok(outcome_of(client_.write(set_acl_op{path, only_owner})), "set the ACL of " + path);
  }
}

bool mount_admin::plant_garbage(const std::string& relative_path) {
  ensure(mount_);
  return client_.create(mount_ + "/" + relative_path, garbage_bytes) == error_code::ok;
}

void mount_admin::damage_as(sim_client& writer) {
  for (const auto& [path, node] : read_image()) {
    if (is_at_or_below(path, private_znodes::root(mount_))) continue;
    writer.set(path, garbage_bytes);
    writer.create(path + "/garbage", garbage_bytes);
  }
}

}  // namespace troupe::testing
