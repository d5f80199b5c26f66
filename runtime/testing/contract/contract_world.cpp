#include "runtime/testing/contract/contract_world.hpp"

#include <stdexcept>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

#include "runtime/testing/json_call.hpp"

namespace troupe::testing {

namespace {

sim_ensemble_options ensemble_for(const recipe_contract& contract, const std::string& options,
                                  bool has_ports) {
  auto components = formatted("  recipe: {{ {}, mount: {}{} }}\n{}", contract.component,
                              contract.mount, options, contract.others);
  if (has_ports) {
    components +=
        formatted("  test_native: {{ type: gateway.rpc, listen: \"0.0.0.0:{}\" }}\n  test_http: {{ "
                  "type: gateway.http, api: true, listen: \"0.0.0.0:{}\" }}\n",
                  contract_world::native_port, contract_world::http_port);
  }
  return {.components = components,
          .add = contract.add_types,
          .host = !has_ports,
          .plugins = contract.plugins};
}

/// A new mount rises to its recipe's data version soon after the members have exchanged offers.
void await_data_version(sim_ensemble& ensemble, const std::string& mount) {
  if (ensemble.client(1).mounts()->own()[mount].supported > 1) ensemble.run_for(milliseconds{1200});
}

}  // namespace

std::string params_with_wait(const contract_call& call) {
  auto params = nlohmann::json::parse(call.params);
  if (call.method->has_options) params["wait_ms"] = call.wait_ms;
  return params.dump();
}

contract_world::contract_world(const recipe_contract& contract, std::uint64_t seed,
                               const std::string& options)
    : mount_(contract.mount), ensemble_(seed, ensemble_for(contract, options, false)),
      admin_(ensemble_, 3, mount_) {
  if (!ensemble_.start() || !ensemble_.client(1).open() || !stranger().open())
    throw std::runtime_error{"the simulated ensemble does not start"};
  await_data_version(ensemble_, mount_);
  session_ = ensemble_.client(1).session();
  auto loaded = ensemble_.host().schema(1, mount_);
  if (!loaded) throw std::runtime_error{loaded.error().message};
  schema_ = *std::move(loaded);
  const auto caller = std::make_shared<const std::vector<identity>>(1, owner());
  for (const auto& [component, method, params] : contract.setup)
    call_in_json(ensemble_, {component, method, params, session_, caller, ++last_request_id_});
}

contract_world::contract_world(const recipe_contract& contract, std::uint64_t seed,
                               sdk::recipe_schema schema)
    : mount_(contract.mount), ensemble_(seed, ensemble_for(contract, {}, true)),
      admin_(ensemble_, 3, mount_), schema_(std::move(schema)), setup_(contract.setup) {
  const auto is_ready = [this] {
    return ensemble_.server(1).ready() && ensemble_.server(2).ready() &&
           ensemble_.server(3).ready();
  };
  if (!ensemble_.start() || !ensemble_.run_until(is_ready))
    throw std::runtime_error{"the simulated ensemble does not start"};
  await_data_version(ensemble_, mount_);
}

const sdk::json_method& contract_world::method_named(const std::string& name) const {
  const auto found = schema_->find(name);
  if (!found) throw std::runtime_error{found.error().message};
  return **found;
}

std::string contract_world::value_of(const std::string& placeholder) {
  if (placeholder == "session") return std::to_string(session_.value);
  const auto name = placeholder.substr(0, placeholder.find('/'));
  const auto found = latest_results_.find(&method_named(name));
  if (found == latest_results_.end())
    throw missing_placeholder{
        formatted("${{{}}} needs an earlier sample of {}", placeholder, name)};
  const auto results = nlohmann::json::parse(found->second);
  const nlohmann::json::json_pointer pointer{placeholder.substr(name.size())};
  if (!results.contains(pointer))
    throw missing_placeholder{formatted("${{{}}} is missing from {}", placeholder, found->second)};
  const auto text = results.at(pointer).dump();
  return text.starts_with('"') ? text.substr(1, text.size() - 2) : text;
}

contract_call contract_world::resolve(const sample_call& sample) {
  auto params = sample.params;
  for (auto start = params.find("${"); start != std::string::npos;) {
    const auto length = params.find('}', start) - start + 1;
    const auto value = value_of(params.substr(start + 2, length - 3));
    params.replace(start, length, value);
    start = params.find("${", start + value.size());
  }
  return {&method_named(sample.method), params, session_, owner(), ++last_request_id_};
}

contract_call contract_world::from_stranger(contract_call call) {
  if (call.session) call.session = stranger().session();
  call.caller = {"sasl", "stranger"};
  call.request_id = ++last_request_id_;
  return call;
}

std::optional<contract_call> contract_world::with_other_params(contract_call call) const {
  const auto original = nlohmann::json::parse(call.params);
  const auto leaves = original.flatten();
  for (const auto& leaf : leaves.items()) {
    auto changed = original;
    auto& value = changed.at(nlohmann::json::json_pointer{leaf.key()});
    if (value.is_string()) value = value.get<std::string>() + "1";
    if (value.is_number_integer()) value = value.get<std::int64_t>() ^ 1;
    call.params = changed.dump();
    if (changed != original && schema_->encode(*call.method, call.params, call.request_id))
      return call;
  }
  return std::nullopt;
}

sim_call contract_world::encode(const contract_call& call) const {
  const auto& method = *call.method;
  const auto encoded = schema_->encode(method, params_with_wait(call), call.request_id);
  if (!encoded) throw std::runtime_error{encoded.error().message};
  return {.mount = mount_,
          .method = {method.interface_id, method.ordinal, method.name},
          .params = encoded->message,
          .session = call.session,
          .who = std::make_shared<const std::vector<identity>>(1, call.caller),
          .request_id = call.request_id,
          .is_repeated = call.is_repeated};
}

contract_reply contract_world::decode(const contract_call& call,
                                      const sim_host::answer& answer) const {
  if (answer.error != error_code::ok)
    return {false, answer.error, formatted("{} ({})", to_string(answer.error), answer.why)};
  const auto results = schema_->decode(*call.method, answer.results);
  if (results) return {true, error_code::ok, *results};
  if (!results.error().from_recipe) throw std::runtime_error{results.error().message};
  return {false, error_code::ok,
          formatted("{} ({})", results.error().code, results.error().message)};
}

contract_reply contract_world::send(const contract_call& call) {
  const auto answer = ensemble_.call(encode(call));
  if (!answer) throw std::runtime_error{"the call gets no answer"};
  return decode(call, *answer);
}

contract_reply contract_world::send_and_cancel(const contract_call& call, nanoseconds delay) {
  auto& host = ensemble_.host();
  const auto number = host.begin(ensemble_.leader().value(), encode(call));
  ensemble_.run_for(delay);
  if (const auto* const early = host.find(number))
    throw std::runtime_error{"the call does not wait, but gets " + decode(call, *early).text};
  host.cancel(number);
  if (!ensemble_.run_until([&] { return host.find(number) != nullptr; }, std::chrono::seconds{5}))
    throw std::runtime_error{"the cancelled call gets no answer"};
  return decode(call, *host.find(number));
}

void contract_world::keep_results(const contract_call& call, const contract_reply& reply) {
  latest_results_[call.method] = reply.text;
}

void contract_world::change_leader() {
  const auto old = ensemble_.leader().value();
  ensemble_.isolate(old);
  const auto replaced = [&] {
    return !ensemble_.client(old).connected() && ensemble_.leader().has_value();
  };
  if (!ensemble_.run_until(replaced) || !ensemble_.heal())
    throw std::runtime_error{"the ensemble does not recover from a leader change"};
}

void contract_world::restore(const sim_backup& source) {
  ensemble_.restore(source);
  ++restores_;
  if (!ensemble_.start() || !ensemble_.client(1).open() || !stranger().open())
    throw std::runtime_error{"the ensemble does not start after a restore"};
  session_ = ensemble_.client(1).session();
}

void contract_world::require_healthy() {
  for (std::uint32_t member = 1; member <= ensemble_.size(); ++member) {
    if (!ensemble_.server(member).running())
      throw std::runtime_error{"a server has ended: " + ensemble_.server(member).failure()};
    if (ensemble_.host().times_mounted(member, mount_) > 1 + restores_)
      throw std::runtime_error{"the recipe has failed and restarted"};
  }
}

}  // namespace troupe::testing
