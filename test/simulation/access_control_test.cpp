/// An administrator grants and revokes while members crash, pause and lose their links.
#include <catch2/catch.hpp>

#include <optional>
#include <string>
#include <vector>

#include <troupe/base/access_policy.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "test/simulation/world.hpp"

namespace troupe::test::access_control {
namespace {

using namespace std::chrono_literals;
using action = access_op::action;

class access_scenario {
public:
  explicit access_scenario(std::uint64_t seed) : random_(seed), ensemble_(seed) {}

  std::vector<std::string> run() {
    if (!ensemble_.start()) return {"the ensemble does not start"};
    const auto hash = token_hash(make_token(std::string(token_entropy_bytes, 't')));
    const std::vector<identity> ann{{"sasl", "ann"}};
    const std::vector<identity> token{{"token", std::string{token_id(hash)}}};
    administer({.what = action::add_user, .user = "ann", .subjects = ann});
    administer({.what = action::grant, .role = "team", .path = "/a", .permissions = grant_admin});
    administer({.what = action::set_mode, .mode = access_mode::on});

    ensemble_.disturb(6s, 1200ms);
    for (int round = 0; round < 8; ++round) {
      const bool is_granted = round % 2 == 1;
      administer({.what = is_granted ? action::assign_role : action::unassign_role,
                  .user = "ann",
                  .role = "team"});
      expect(any_member(), ann, is_granted);
      expect(any_member(), {{"sasl", "bob"}}, false);
      ensemble_.run_for(milliseconds{random_.below(700)});
    }
    if (!ensemble_.heal()) return {"the ensemble does not heal"};

    administer({.what = action::create_token, .user = "ann", .token = hash, .lifetime = 30s});
    ensemble_.crash(any_member());
    if (!ensemble_.heal()) return {"the ensemble does not heal after a crash"};
    expect_everywhere(token, true);
    ensemble_.run_for(32s);
    expect_everywhere(token, false);
    expect_everywhere(ann, true);
    return problems_;
  }

private:
  std::uint32_t any_member() { return 1 + static_cast<std::uint32_t>(random_.below(3)); }

  /// Returns nothing if the outcome is unknown.
  std::optional<error_code> write_at(std::uint32_t member, write_op op) {
    auto& client = ensemble_.client(member);
    const auto answer = client.connected() ? client.write(std::move(op)) : std::nullopt;
    if (!answer || answer->empty()) return std::nullopt;
    const auto error = answer->front().error;
    const bool is_unknown = error == error_code::operation_timeout ||
                            error == error_code::not_read_only || error == error_code::not_leader;
    return is_unknown ? std::nullopt : std::optional{error};
  }

  /// Insists at the leader, so that no forwarded attempt can overtake a later change.
  void administer(const access_op& op) {
    for (int attempt = 0; attempt < 200; ++attempt, ensemble_.run_for(100ms)) {
      const auto leader = ensemble_.leader();
      if (!leader) continue;
      ensemble_.client(*leader).act_as({{"super", ""}});
      const auto error = write_at(*leader, op);
      if (!error || error == error_code::unimplemented) continue;
      const bool is_absent = op.what == action::unassign_role && error == error_code::no_node;
      if (error != error_code::ok && !is_absent)
        problems_.push_back("a change fails with " + std::string{to_string(*error)});
      return;
    }
    problems_.emplace_back("a change gets no answer");
  }

  /// The answer to the write shows that the member has applied the policy, so its read must agree.
  /// Returns whether both have an answer.
  bool expect(std::uint32_t member, const std::vector<identity>& caller, bool is_granted) {
    auto& client = ensemble_.client(member);
    client.act_as(caller);
    const auto written = write_at(member, set_data_op{"/a/missing", {}});
    if (!written) return false;
    const auto read = client.read(get_data_op{"/a/missing"});
    const bool has_read = read && read->error != error_code::operation_timeout;
    const auto wanted = is_granted ? error_code::no_node : error_code::no_auth;
    for (const auto error : {*written, has_read ? read->error : wanted}) {
      if (error == wanted) continue;
      problems_.push_back("member " + std::to_string(member) + " answers " + caller[0].id +
                          " with " + std::string{to_string(error)});
    }
    return has_read;
  }

  void expect_everywhere(const std::vector<identity>& caller, bool is_granted) {
    for (std::uint32_t member = 1; member <= ensemble_.size(); ++member)
      if (!expect(member, caller, is_granted)) problems_.emplace_back("a member does not answer");
  }

  prng random_;
  testing::sim_ensemble ensemble_;
  std::vector<std::string> problems_;
};

TEST_CASE("simulation: every member obeys the newest acknowledged access policy", "[policy]") {
  if (!only_seed()) sdk::log::set_level(sdk::log::level::none);
  for_each_seed(20, [](std::uint64_t seed) { return access_scenario{seed}.run(); });
  sdk::log::set_level(sdk::log::level::info);
}

}  // namespace
}  // namespace troupe::test::access_control
