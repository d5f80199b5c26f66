#include "receiver_tester.hpp"

#include <map>
#include <memory>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/json_text.hpp"
#include "receivers.hpp"
#include "webhook.hpp"

namespace triggers {
namespace {

using test_results = api::Triggers::TestReceiverResults;

sdk::znode test_znode(sdk::txn& txn, std::string_view name) {
  return txn.private_data() / "tests" / name;
}

void test_receiver(sdk::txn& txn, const settings& options,
                   api::Triggers::TestReceiverParams::Reader params,
                   test_results::Builder results) {
  const std::string name = params.getName();
  const auto object = txn.mount() / name;
  if (!txn.allows(object, troupe::permission_write, txn.caller()) &&
      !(options.shares_receiver(name) &&
        txn.policy().has_grant_below(txn.caller(), troupe::grant_write, txn.mount().path())))
    txn.require(object, troupe::permission_write);
  if (!options.receivers.contains(name)) {
    results.setDone(true);
    return results.setError(unknown_receiver(name));
  }
  const auto node = test_znode(txn, name);
  if (!params.getPoll()) return txn.put(node, "");
  const auto stored = txn.find(node);
  if (!stored || stored->data.size() == 0) return txn.wait_for(node);
  const auto outcome = nlohmann::json::parse(stored->data.view(), nullptr, false);
  results.setDone(true);
  results.setAnswer(text_field(outcome, "answer"));
  results.setError(text_field(outcome, "error"));
}

class receiver_tester final : public sdk::leader_task {
public:
  receiver_tester(sdk::leader_context& context, shared_settings options, const std::string& mount)
      : context_(context), options_(std::move(options)),
        prefix_(troupe::private_znodes::data_child(mount, "tests") + "/"),
        webhooks_(context, *options_) {
    for (const auto& configured : options_->receivers)
      look(configured.first);
  }
  /// Only KJ's types could throw.
  ~receiver_tester() noexcept override {}  // NOLINT(modernize-use-equals-default)

  void changed(const sdk::recipe_change& change) override {
    if (change.path.starts_with(prefix_)) look(change.path.substr(prefix_.size()));
  }

private:
  struct test {
    std::string id;  ///< Of the newest sample that this leader has posted.
    kj::Promise<void> call = nullptr;
    sdk::timer retry;
  };

  /// Returns the id of the requested sample, or nothing.
  static std::string requested_id(sdk::txn& txn, const std::string& name) {
    const auto stored = txn.find(test_znode(txn, name));
    return stored && stored->data.size() == 0 ? make_event_id(stored->stat.mzxid, 0) : "";
  }

  void look(const std::string& name) {
    if (!options_->receivers.contains(name)) return;
    const auto id = std::make_shared<std::string>();
    context_.decide(
        "find test", [name, id](sdk::txn& txn) { *id = requested_id(txn, name); },
        [this, name, id](troupe::error_code error, const std::string&) {
          if (error != troupe::error_code::ok) return retry(name, [this, name] { look(name); });
          if (!id->empty() && *id != tests_[name].id) post(name, *id);
        });
  }

  void post(const std::string& name, const std::string& id) {
    const auto sample =
        json_text({{"id", id},
                   {"event", "test"},
                   {"text", troupe::formatted("This is a test of Troupe's receiver {}.", name)}});
    tests_[name].id = id;
    tests_[name].call =
        webhooks_.post_to_receiver(name, id, format_event(options_->format_of(name), sample), true)
            .then([this, name, id](const action_outcome& outcome) { record(name, id, outcome); })
            .eagerlyEvaluate(nullptr);
  }

  void record(const std::string& name, const std::string& id, const action_outcome& outcome) {
    context_.decide(
        "record test",
        [name, id, outcome](sdk::txn& txn) {
          if (requested_id(txn, name) != id) return;
          txn.put(test_znode(txn, name),
                  json_text({{"answer", outcome.answer}, {"error", outcome.error}}));
        },
        [this, name, id, outcome](troupe::error_code error, const std::string&) {
          if (error == troupe::error_code::ok) return;
          retry(name, [this, name, id, outcome] { record(name, id, outcome); });
        });
  }

  void retry(const std::string& name, std::function<void()> step) {
    tests_[name].retry = context_.start_timer(std::chrono::seconds{1}, std::move(step));
  }

  sdk::leader_context& context_;
  const shared_settings options_;
  const std::string prefix_;
  webhook_client webhooks_;
  std::map<std::string, test> tests_;
};

}  // namespace

void serve_receiver_tests(sdk::recipe& recipe, const shared_settings& options) {
  recipe.serve(&api::Triggers::Client::testReceiverRequest, options, test_receiver);
  if (options->receivers.empty()) return;
  recipe.while_leading(
      [options, mount = recipe.options().text("mount")](sdk::leader_context& context) {
        return std::make_unique<receiver_tester>(context, options, mount);
      });
}

}  // namespace triggers
