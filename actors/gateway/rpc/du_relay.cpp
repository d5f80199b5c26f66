#include "actors/gateway/rpc/du_relay.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include <nlohmann/json.hpp>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::rpc {
namespace {

using du_json = nlohmann::ordered_json;

du_json with_size(du_json object, const subtree_size& size) {
  object["znodes"] = size.znodes;
  object["bytes"] = size.bytes;
  object["watches"] = size.watches;
  return object;
}

blob du_document(const std::string& path, server_id member, const subtree_usage& usage) {
  auto document = with_size({{"member", member.value}, {"path", path}}, usage.total);
  auto& children = document["children"] = du_json::array();
  for (const auto& child : usage.largest) {
    auto& row = children.emplace_back(with_size({{"name", child.name}}, child.size));
    if (child.is_name_cut) row["name_truncated"] = true;
  }
  document["others"] = with_size({{"children", usage.other_children}}, usage.others);
  return blob{document.dump(-1, ' ', false, du_json::error_handler_t::replace)};
}

}  // namespace

void du_relay::start(handle<role::usage::du_request> tree, role::usage::du_asker self) {
  tree_ = std::move(tree);
  self_ = std::move(self);
}

void du_relay::stop() {
  tree_.reset();
  self_.reset();
  waiting_.clear();
}

void du_relay::request(const std::string& path, std::uint32_t limit, server_id member,
                       completion done) {
  if (!tree_)
    return done({0, error_code::unimplemented, "this server's tree cannot measure subtrees"});
  if (!is_valid_path(path)) {
    return done({0, error_code::bad_arguments,
                 "the path must start with /, and must have no empty name, no name . or .., and "
                 "no character that ZooKeeper forbids, such as a control character"});
  }
  if (is_at_or_below(path, access_path)) {
    return done(
        {0, error_code::no_auth,
         "no client can inspect the znodes of the access policy; use `troupe auth status`"});
  }
  const auto number = next_number_++;
  waiting_.emplace(number, waiting{path, member, std::move(done)});
  limit = limit == 0 ? subtree_usage::default_limit : std::min(limit, subtree_usage::max_limit);
  tree_.send(role::usage::du_request{self_, number, path, limit});
}

void du_relay::on(const role::usage::du_report& report) {
  const auto entry = waiting_.extract(report.number);
  if (!entry) return;
  const auto& [path, member, done] = entry.mapped();
  if (report.error != error_code::ok) return done({0, report.error, report.reason});
  done({.value = du_document(path, member, report.usage)});
}

}  // namespace troupe::rpc
