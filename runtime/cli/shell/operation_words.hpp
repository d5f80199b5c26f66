/// The words of one write, which stands by itself or in a multi.
#pragma once

#include <functional>

#include <CLI/App.hpp>

#include <troupe/base/operation.hpp>

namespace troupe::cli {

using take_item = std::function<void(multi_item)>;
using take_script_step = std::function<void(script_step)>;

// Each declares a command; parsing it gives its operation.
CLI::App& add_create(CLI::App& app, const take_item& take);
CLI::App& add_set(CLI::App& app, const take_item& take);
void add_delete(CLI::App& app, const take_item& take);

/// Declares everything that may stand in a multi, but for choices.
void add_steps(CLI::App& app, const take_script_step& take);

}  // namespace troupe::cli
