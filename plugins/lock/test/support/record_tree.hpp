/// A tree in memory with a retry store, whose records never expire.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/testing/memory_tree.hpp>

namespace locks::test {

class record_tree final : public troupe::decision_tree, public troupe::retry_access {
public:
  using records = std::map<std::uint64_t, troupe::blob>;

  record_tree(troupe::testing::memory_tree& nodes, records& stored)
      : nodes_(nodes), stored_(stored) {}

  std::optional<node_facts> node(std::string_view path) override { return nodes_.node(path); }
  std::vector<std::string> children(std::string_view path) override {
    return nodes_.children(path);
  }
  bool is_open(troupe::session_id session) override { return nodes_.is_open(session); }
  bool allows(std::string_view path, std::int32_t wanted, const troupe::identities& who) override {
    return nodes_.allows(path, wanted, who);
  }
  [[nodiscard]] troupe::zxid next_zxid() const override { return nodes_.next_zxid(); }
  [[nodiscard]] troupe::wall_time now() const override { return nodes_.now(); }
  created create(troupe::create_op op, troupe::session_id owner) override {
    return nodes_.create(std::move(op), owner);
  }
  troupe::error_code remove(std::string_view path, std::int32_t version) override {
    return nodes_.remove(path, version);
  }
  troupe::error_code set_data(std::string_view path, troupe::blob data,
                              std::int32_t version) override {
    return nodes_.set_data(path, std::move(data), version);
  }
  troupe::retry_access* retries() noexcept override { return this; }

  std::optional<troupe::retry_record> find(const troupe::retry_key& key) override {
    const auto found = stored_.find(key.id);
    if (found == stored_.end()) return std::nullopt;
    return troupe::retry_record{key, 0, {}, found->second};
  }
  void add(troupe::retry_record record) override { stored_[record.key.id] = record.reply; }

private:
  troupe::testing::memory_tree& nodes_;
  records& stored_;
};

}  // namespace locks::test
