#include "runtime/testing/contract/restore_check.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <stdexcept>
#include <utility>

#include <nlohmann/json.hpp>

namespace troupe::testing {
namespace {

class restore_checker {
public:
  restore_checker(const recipe_contract& contract, contract_world& world, std::string& method)
      : contract_(contract), world_(world), method_(method) {}

  void run() {
    const std::span samples{contract_.samples};
    const auto empty = world_.ensemble().backup();
    play(samples.first(samples.size() / 2));
    const auto half = world_.ensemble().backup();
    play(samples.subspan(samples.size() / 2));
    const auto lost = std::exchange(tokens_, {});
    world_.restore(half);
    probe(samples.subspan(samples.size() / 2));
    world_.restore(empty);
    play(samples);
    for (const auto& token : contract_.tokens)
      require_growth(token, lost);
  }

private:
  using token_values = std::map<std::string, std::set<std::uint64_t>>;

  void play(std::span<const sample_call> samples) {
    for (const auto& sample : samples) {
      method_ = sample.method;
      if (sample.prepare) sample.prepare(world_.admin().client());
      world_.admin().settle();
      const auto call = world_.resolve(sample);
      const auto reply = world_.send(call);
      if (sample.effect == call_effect::waits) continue;
      if (!reply.succeeded) throw std::runtime_error{"the sample fails with " + reply.text};
      world_.keep_results(call, reply);
      note_tokens(nlohmann::json::parse(reply.text));
    }
  }

  /// These calls come from the lost history, so the recipe may refuse them.
  void probe(std::span<const sample_call> samples) {
    for (const auto& sample : samples) {
      method_ = sample.method;
      try {
        const auto reply = world_.send(world_.resolve(sample));
        if (reply.error == error_code::decision_failed || reply.error == error_code::system_error)
          throw std::runtime_error{"the handler throws after a restore: " + reply.text};
      } catch (const missing_placeholder&) {
        continue;  // A later sample has replaced the results that this one needs.
      }
    }
  }

  void note_tokens(const nlohmann::json& results) {
    for (const auto& token : contract_.tokens) {
      if (!token.starts_with(method_ + "/")) continue;
      const nlohmann::json::json_pointer pointer{token.substr(method_.size())};
      if (!results.contains(pointer)) continue;
      const auto& value = results.at(pointer);
      tokens_[token].insert(value.is_string() ? std::stoull(value.get<std::string>())
                                              : value.get<std::uint64_t>());
    }
  }

  void require_growth(const std::string& token, const token_values& lost) {
    method_ = token.substr(0, token.find('/'));
    if (!lost.contains(token) || !tokens_.contains(token))
      throw std::runtime_error{"no sample returns the token " + token};
    const auto highest = *lost.at(token).rbegin();
    const auto next = *tokens_.at(token).begin();
    if (next > highest) return;
    throw std::runtime_error{"the token " + token + " goes from " + std::to_string(highest) +
                             " to " + std::to_string(next) +
                             "; use txn.id(), or raise it in on_restore"};
  }

  const recipe_contract& contract_;
  contract_world& world_;
  std::string& method_;
  token_values tokens_;  ///< Of the current history.
};

}  // namespace

void check_restores(const recipe_contract& contract, contract_world& world, std::string& method) {
  restore_checker{contract, world, method}.run();
}

}  // namespace troupe::testing
