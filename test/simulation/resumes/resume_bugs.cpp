#include "test/simulation/resumes/resume_bugs.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include <troupe/roles/access.hpp>
#include <troupe/roles/api.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/session.hpp>

#include "runtime/testing/safety/proxy.hpp"

namespace troupe::test::resumes {
namespace {

/// A session component whose resumes are changed on their way.
class spoilt_sessions final : public proxy<spoilt_sessions, role::session::actor> {
public:
  /// Returns whether the real component gets the resume.
  using change = bool (*)(role::session::resume&, const role::session::lane&);
  spoilt_sessions(caf::actor_config& config, sdk::reactor_unit& home,
                  sdk::component_context& context, caf::strong_actor_ptr inner, change spoil)
      : proxy(config, home, context, std::move(inner)), spoil_(spoil) {}
  using proxy::take;
  void take(role::session::attach_lane& message) {
    lanes_[message.number] = message.lane;
    forward(message);
  }
  void take(role::session::resume& message) {
    if (spoil_(message, lanes_[message.lane])) forward(message);
  }
  void on_exit() override {
    lanes_.clear();
    proxy::on_exit();
  }

private:
  const change spoil_;
  std::map<std::uint32_t, role::session::lane> lanes_;
};

/// The resume itself is still checked, but only after the notice.
bool notify_at_once(role::session::resume& message, const role::session::lane& gateway) {
  if (message.wants_notice && message.seen.empty())
    gateway.send(role::session::resumed{message.sequence, false, {}, {}, {}, true});
  return true;
}

bool ignore_last_zxid(role::session::resume& message, const role::session::lane& /*gateway*/) {
  if (message.wants_notice) message.seen.clear();
  return true;
}

bool confirm_every_check(role::session::resume& message, const role::session::lane& gateway) {
  if (!message.check_only) return true;
  gateway.send(role::session::resumed{message.sequence, true, message.session, {}, {}});
  return false;
}

bool only_check(role::session::resume& message, const role::session::lane& /*gateway*/) {
  if (message.wants_notice) message.check_only = true;
  return true;
}

/// Sends writes without their `required_session`.
class lax_broadcast final : public proxy<lax_broadcast, role::broadcast::actor> {
public:
  using proxy::proxy;
  using proxy::take;
  void take(role::broadcast::submit& message) {
    for (auto& request : message.requests)
      request.required_session = {};
    forward(message);
  }
};

/// Stands between the HTTP gateway and its host. It reports every refused resume as
/// `session_expired`, whatever has become of the request.
class blunt_host final : public proxy<blunt_host, role::api::host>, public role::access::provider {
public:
  using proxy::proxy;
  using proxy::take;
  void take(role::api::request& message) {
    client_ = std::exchange(message.from, self<role::api::client>());
    forward(message);
  }
  void on_exit() override {
    client_.reset();
    proxy::on_exit();
  }

private:
  caf::message_handler more() override {
    return {[this](role::access::follow& message) { forward(message); },
            [this](role::api::reply& reply) {
              if (reply.reason.starts_with("the session has ended during the request"))
                reply = {reply.number, error_code::session_expired};
              client_.send(std::move(reply));
            }};
  }

  role::api::client client_;
};

sdk::component_instance before_blunt_host(sdk::component_context& context,
                                          const sdk::component_factory& real) {
  auto& host = context.wires.at("recipes");
  host = sdk::spawn_pinned<blunt_host>(context.unit, context, host);
  return real(context);
}

template <class Proxy, class... Args>
auto behind_proxy(Args... args) {
  return [args...](sdk::component_context& context, const sdk::component_factory& real) {
    auto inner = real(context).actor;
    return sdk::component_instance{
        sdk::spawn_pinned<Proxy>(context.unit, context, std::move(inner), args...)};
  };
}

}  // namespace

const std::vector<planted_bug>& resume_bugs() {
  constexpr auto sessions = "session.replicated";
  static const std::vector<planted_bug> all{
      {"password_not_verified", sessions, "with a wrong password has taken effect",
       behind_proxy<spoilt_sessions>(notify_at_once)},
      {"last_zxid_not_checked", sessions, "with a lost zxid has taken effect",
       behind_proxy<spoilt_sessions>(ignore_last_zxid)},
      {"call_of_ended_session", sessions, "of an ended session has taken effect",
       behind_proxy<spoilt_sessions>(confirm_every_check)},
      {"write_of_ended_session", "broadcast.zab", "of an ended session has taken effect",
       behind_proxy<lax_broadcast>()},
      {"effect_answered_expired", "gateway.http", "has taken effect, but got session_expired",
       before_blunt_host},
      {"success_without_renewal", sessions, "within the timeout of a success",
       behind_proxy<spoilt_sessions>(only_check)}};
  return all;
}

}  // namespace troupe::test::resumes
