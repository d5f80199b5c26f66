#include "runtime/testing/contract/restore_check.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <stdexcept>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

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
    tokens_.clear();
    const auto checkpoints = play_with_backups();
    for (const auto& token : contract_.tokens)
      require_growth(token, lost);
    for (const auto& saved : checkpoints)
      require_new_tokens(saved);
  }

private:
  using token_values = std::map<std::string, std::set<std::uint64_t>>;
  struct checkpoint {
    sim_backup backup;
    token_values issued;  ///< Before the backup. A call may return these again.
  };

  [[nodiscard]] static bool writes(const sample_call& sample) {
    return sample.effect != call_effect::reads && sample.effect != call_effect::waits;
  }

  [[nodiscard]] bool issues_token(const sample_call& sample) const {
    return writes(sample) && std::ranges::any_of(contract_.tokens, [&](const auto& token) {
             return token.starts_with(sample.method + "/");
           });
  }

  /// Takes a backup after each write, from the first token on.
  std::vector<checkpoint> play_with_backups() {
    std::vector<checkpoint> checkpoints;
    for (const auto& sample : contract_.samples) {
      play({&sample, 1});
      if (checkpoints.empty() ? issues_token(sample) : writes(sample))
        checkpoints.push_back({world_.ensemble().backup(), tokens_});
    }
    return checkpoints;
  }

  /// Restores the backup, and returns for each sample the new tokens that it gets then.
  std::vector<token_values> tokens_after(const checkpoint& saved) {
    world_.restore(saved.backup);
    std::vector<token_values> by_sample;
    for (const auto& sample : contract_.samples) {
      if (!issues_token(sample)) continue;
      tokens_.clear();
      probe({&sample, 1});
      std::erase_if(tokens_, [&](const auto& entry) {
        if (entry.second.contains(0)) return true;  // A restored session still holds the object.
        const auto old = saved.issued.find(entry.first);
        return old != saved.issued.end() && std::ranges::includes(old->second, entry.second);
      });
      by_sample.push_back(tokens_);
    }
    return by_sample;
  }

  /// Checks the objects inside a backup: its second restore loses the tokens after the first.
  void require_new_tokens(const checkpoint& saved) {
    const auto lost = tokens_after(saved);
    const auto next = tokens_after(saved);
    for (std::size_t i = 0; i < lost.size(); ++i) {
      tokens_ = next[i];
      for (const auto& token : contract_.tokens)
        if (lost[i].contains(token) && tokens_.contains(token)) require_growth(token, lost[i]);
    }
  }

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
        if (reply.succeeded) note_tokens(nlohmann::json::parse(reply.text));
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
    throw std::runtime_error{formatted(
        "the token {} goes from {} to {}; use txn.id(), or continue above txn.token_floor()", token,
        highest, next)};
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
