/// The base of the test trees that change some answers of a `memory_tree`.
#pragma once

#include <troupe/base/decision.hpp>

namespace scheduler_tests {

class forwarding_tree : public troupe::decision_tree {
public:
  explicit forwarding_tree(troupe::decision_tree& tree) : inner_(tree) {}

  std::optional<node_facts> node(std::string_view path) override { return inner_.node(path); }
  std::vector<std::string> children(std::string_view path) override {
    return inner_.children(path);
  }
  std::vector<std::string> sample_children(std::string_view path) override {
    return inner_.sample_children(path);
  }
  std::vector<std::string> children_after(std::string_view path, std::string_view after,
                                          std::size_t limit) override {
    return inner_.children_after(path, after, limit);
  }
  bool is_open(troupe::session_id session) override { return inner_.is_open(session); }
  bool allows(std::string_view path, std::int32_t wanted,
              const troupe::identities& caller) override {
    return inner_.allows(path, wanted, caller);
  }
  [[nodiscard]] troupe::zxid next_zxid() const override { return inner_.next_zxid(); }
  [[nodiscard]] troupe::wall_time now() const override { return inner_.now(); }
  [[nodiscard]] troupe::milliseconds clock_offset(troupe::zxid at) const override {
    return inner_.clock_offset(at);
  }
  troupe::level_status levels() override { return inner_.levels(); }
  created create(troupe::create_op op, troupe::session_id owner) override {
    return inner_.create(std::move(op), owner);
  }
  troupe::error_code remove(std::string_view path, std::int32_t version) override {
    return inner_.remove(path, version);
  }
  troupe::error_code set_data(std::string_view path, troupe::blob data,
                              std::int32_t version) override {
    return inner_.set_data(path, std::move(data), version);
  }

private:
  troupe::decision_tree& inner_;
};

}  // namespace scheduler_tests
