/// Stands before CAF's header in the search path. That one dereferences an empty shared_ptr when it
/// spawns a function without arguments, which aborts a program that has libstdc++'s assertions.
#pragma once

#include <memory>
#include <tuple>
#include <utility>

#include <caf/behavior.hpp>

#include_next <caf/detail/init_fun_factory.hpp>

namespace caf::detail {

template <class Base, class F, bool ReturnsBehavior, bool HasSelfPtr>
class init_fun_factory_helper<Base, F, std::shared_ptr<std::tuple<>>, ReturnsBehavior, HasSelfPtr>
    final : public init_fun_factory_helper_base {
public:
  init_fun_factory_helper(F fun, const std::shared_ptr<std::tuple<>>&) : fun_(std::move(fun)) {}

  behavior operator()(local_actor* self) final {
    if (hook_ != nullptr) hook_(self);
    if constexpr (ReturnsBehavior) {
      auto result = call(self);
      return std::move(result.unbox());
    } else {
      call(self);
      return {};
    }
  }

private:
  auto call([[maybe_unused]] local_actor* self) {
    if constexpr (HasSelfPtr)
      return fun_(static_cast<Base*>(self));
    else
      return fun_();
  }

  F fun_;
};

}  // namespace caf::detail
