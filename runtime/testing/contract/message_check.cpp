#include "runtime/testing/contract/message_check.hpp"

#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/decision.hpp>
#include <troupe/base/text.hpp>

#include "runtime/testing/contract/growth_check.hpp"

namespace troupe::testing {
namespace {

/// Takes the place of a recipe that sends one message.
class sample_sending final : public decision {
public:
  sample_sending(std::string mount, sample_message message, std::string id, const identity& sender)
      : mount_(std::move(mount)), message_(std::move(message)), id_(std::move(id)),
        sender_(std::make_shared<const std::vector<identity>>(1, sender)) {}

  [[nodiscard]] blob decide(decision_tree& tree) const override {
    tree.send({.mount = mount_,
               .target = message_.target,
               .id = id_,
               .data = message_.data,
               .sender = sender_});
    return {};
  }
  [[nodiscard]] std::string_view name() const noexcept override { return "recipe contract"; }

private:
  const std::string mount_;
  const sample_message message_;
  const std::string id_;
  const identities sender_;
};

error_code send_sample(contract_world& world, const sample_message& message, const std::string& id,
                       const identity& sender = contract_world::owner()) {
  auto& leader = world.ensemble().client(world.ensemble().leader().value());
  const auto answer =
      leader.write(decide_op{std::make_shared<sample_sending>(world.mount(), message, id, sender)});
  if (!answer || answer->empty()) throw std::runtime_error{"the message gets no answer"};
  return answer->front().error;
}

void check_sample_message(contract_world& world, const sample_message& message,
                          const std::string& id) {
  const auto subject = formatted("message to `{}`", message.target);
  world.admin().restrict_to(contract_world::owner());
  if (const auto error = send_sample(world, message, id + "-denied", {"sasl", "stranger"});
      error != error_code::no_auth) {
    throw std::runtime_error{formatted(
        "a {} from a sender without permissions gets {} instead of NOAUTH; call txn.require()",
        subject, to_string(error))};
  }
  if (const auto error = send_sample(world, message, id); error != error_code::ok)
    throw std::runtime_error{formatted("the {} fails with {}", subject, to_string(error))};
  require_bounded_growth(world, "each " + subject, [&](const std::string& number) {
    send_sample(world, message, id + "-" + number);
  });
  world.admin().remove_ballast();
}

}  // namespace

void check_sample_messages(const recipe_contract& contract, contract_world& world) {
  if (contract.messages.empty() &&
      send_sample(world, {"contract"}, "probe") != error_code::unimplemented)
    throw std::runtime_error{"the handler has no sample; add one to the contract's `messages`"};
  for (std::size_t index = 0; index < contract.messages.size(); ++index)
    check_sample_message(world, contract.messages[index], "sample" + std::to_string(index));
}

}  // namespace troupe::testing
