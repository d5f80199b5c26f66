/// Passes the requests of `troupe du` to the tree, and turns its answers into JSON.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include <troupe/roles/api.hpp>
#include <troupe/roles/usage.hpp>

namespace troupe::rpc {

class du_relay {
public:
  using completion = std::function<void(role::api::reply&&)>;

  /// `tree` is empty if that component cannot measure subtrees.
  void start(handle<role::usage::du_request> tree, role::usage::du_asker self);
  /// Drops the requests that wait for the tree.
  void stop();

  /// Calls `done` once, perhaps before it returns. The caller must have been authorised.
  /// @param limit zero selects the default.
  void request(const std::string& path, std::uint32_t limit, server_id member, completion done);
  void on(const role::usage::du_report& report);

private:
  struct waiting {
    std::string path;
    server_id member;
    completion done;
  };

  handle<role::usage::du_request> tree_;
  role::usage::du_asker self_;
  std::uint64_t next_number_ = 0;
  std::map<std::uint64_t, waiting> waiting_;  ///< The tree bounds its size.
};

}  // namespace troupe::rpc
