/// The checks of a staged rollout's target, and of its promotion.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "key_store.hpp"

namespace configuration {

inline constexpr std::size_t max_label_bytes = 64;

/// Refuses the call if the target is invalid, or selects no subscriber.
void set_rollout_target(key_store& key, std::uint32_t percent, std::string_view label);
/// Changes the parts of the target that the call sets or resets, and keeps the other one.
void change_rollout_target(sdk::txn& txn, key_store& key,
                           api::Config::RetargetParams::Reader params);
/// Refuses the call while a subscriber has received the staged value and has not confirmed it. A
/// subscriber that has crashed can still have its session, so present subscribers count too.
void require_confirmed_rollout(sdk::txn& txn, const key_store& key);

}  // namespace configuration
