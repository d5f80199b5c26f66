// Requests about the members in the prepare stage.
#include <utility>

#include "actors/tree/core/deciding/checks.hpp"
#include "actors/tree/core/deciding/preparer.hpp"

namespace troupe::tree {

std::variant<txn, verdict> preparer::prepare_members(const write_request& request, wall_time now) {
  const auto answer = [&](error_code error, std::string text) {
    auto made = refuse(request, error, 0, txn_kind::set_data);
    made.results.front().path = std::move(text);
    return made;
  };
  if (request.ruling == nullptr)
    return answer(error_code::reconfig_disabled, "this is a single server, not an ensemble; run "
                                                 "the command against a member of an ensemble");
  const auto& ruling = *request.ruling;
  // As in ZooKeeper, a disabled option precedes even the check of the session.
  if (ruling.error != error_code::ok && ruling.needs == 0) return answer(ruling.error, ruling.text);
  if (request.session && !overlay_.is_open(request.session))
    return answer(error_code::session_expired, {});

  auto decided = begin(request, txn_kind::set_data, now);
  auto config = overlay_.look(config_path);
  const auto& access = overlay_.access();
  const bool allowed =
      ruling.needs == 0 ||
      (access.mode() == access_mode::on && access.policy().is_admin(request.who)) ||
      may(context_of(request), {request.who, ruling.needs, config_path}, config);
  if (!allowed || ruling.what == member_ruling::action::answer) {
    overlay_.drop();
    if (allowed) return answer(ruling.error, ruling.text);
    if (!overlay_.denial().empty()) return answer(error_code::no_auth, overlay_.denial());
    return answer(error_code::no_auth,
                  "the ACL of /zookeeper/config does not allow this; log in with an identity from "
                  "the server's option super_users, for example with --auth");
  }
  const bool versioned = ruling.what == member_ruling::action::reconfigure;
  const blob data{versioned ? with_version(ruling.text, overlay_.draft_at()) : ruling.text};
  // A full tree must not keep an operator from replacing a member, so the size is not checked.
  overlay_.grow(static_cast<std::int64_t>(data.size()) - config.data_length);
  config.version = config_stat_version;
  config.data_length = static_cast<std::int64_t>(data.size());
  config.data_at = overlay_.draft_at().counter();
  config.data = data;
  overlay_.put(config_path, std::move(config));
  decided.changes.emplace_back(
      change::set_data{std::string{config_path}, data, config_stat_version});
  if (decided.request_id != 0) decided.changes.emplace_back(change::answered{{}, true});
  finish(decided);
  return decided;
}

}  // namespace troupe::tree
