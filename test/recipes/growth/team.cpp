#include "test/recipes/growth/team.hpp"

#include <memory>
#include <stdexcept>
#include <utility>

namespace troupe::test::growth {

void team::rotate_token(milliseconds lifetime) {
  caller_ = std::make_shared<const std::vector<identity>>(site_.log_in(name_, lifetime));
  client_.act_as(*caller_);
}

std::string team::value_of(const std::string& placeholder, const std::string& name) const {
  if (placeholder == "name") return name;
  if (placeholder == "team") return name_;
  if (placeholder == "filler") return std::string(4096, 'x');
  const auto method = placeholder.substr(0, placeholder.find('/'));
  const nlohmann::json::json_pointer pointer{placeholder.substr(method.size())};
  if (!results_.at(method).contains(pointer))
    throw std::runtime_error{name + " lacks " + placeholder + " in " + results_.at(method).dump()};
  return results_.at(method).at(pointer).get<std::string>();
}

team::outcome team::run(const std::string& step, const std::string& name) {
  const auto first = step.find(' '), second = step.find(' ', first + 1);
  const auto component = step.substr(0, first), method = step.substr(first + 1, second - first - 1);
  auto params = step.substr(second + 1);
  for (auto at = params.find("${"); at != std::string::npos; at = params.find("${", at)) {
    const auto length = params.find('}', at) - at + 1;
    params.replace(at, length, value_of(params.substr(at + 2, length - 3), name));
  }
  const auto result = component == "tree" ? write_tree(method, nlohmann::json::parse(params))
                                          : call(component, method, params);
  return {result.error, name_ + ": " + step.substr(0, second) + ": " +
                            std::string{to_string(result.error)} + " " + result.text};
}

team::outcome team::run_as_administrator(const std::string& step) {
  const std::vector<identity> administrator{{"super", ""}};
  auto own = std::exchange(caller_, std::make_shared<const std::vector<identity>>(administrator));
  auto result = run(step, {});
  caller_ = std::move(own);
  return result;
}

team::outcome team::call(const std::string& component, const std::string& method,
                         const std::string& params) {
  const auto& schema = site_.schema(component);
  const auto& called = *schema.find(method).value();
  const auto encoded = schema.encode(called, params, ++requests_);
  if (!encoded) throw std::runtime_error{method + ": " + encoded.error().message};
  const testing::sim_call request{.mount = "/troupe/" + component,
                                  .method = {called.interface_id, called.ordinal, called.name},
                                  .params = encoded->message,
                                  .session = client_.session(),
                                  .who = caller_,
                                  .request_id = requests_};
  auto& ensemble = site_.ensemble();
  if (requests_ == fault_at_) {
    ensemble.host().begin(ensemble.leader().value(), request);
    ensemble.run_for(nanoseconds{ensemble.world().random().below(3'000'000)});
    site_.replace_leader();
  }
  const auto answer = ensemble.call(request);
  if (!answer) throw std::runtime_error{component + " " + method + " gets no answer"};
  if (answer->error != error_code::ok) return {answer->error, answer->why};
  const auto results = schema.decode(called, answer->results);
  if (!results) return {error_code::bad_arguments, results.error().message};
  results_[method] = nlohmann::json::parse(*results);
  return {};
}

team::outcome team::write_tree(const std::string& method, const nlohmann::json& params) {
  create_op op;
  op.path = params.at("path").get<std::string>();
  if (method == "delete") return {client_.remove(op.path)};
  op.acl = {{permission_all, {"world", "anyone"}}};
  for (auto left = params.at("acl_entries").get<int>(); left > 0; --left)
    op.acl.push_back({permission_read, {"sasl", op.path + "-" + std::to_string(left)}});
  return {client_.write(std::move(op)).value().at(0).error};
}

}  // namespace troupe::test::growth
