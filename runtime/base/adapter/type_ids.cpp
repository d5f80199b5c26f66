#include <troupe/adapter/type_ids.hpp>

#if CAF_MAJOR_VERSION >= 1

#include <atomic>
#include <cstddef>
#include <mutex>
#include <stdexcept>

#include <caf/init_global_meta_objects.hpp>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace troupe::adapter {
namespace {

/// The minimum size of CAF's table. Applications count their ids up from 200, and Troupe counts
/// down from here. CAF aborts on a block of ids that crosses the end of its table, so this is a
/// round number, at which a block is more likely to start.
constexpr caf::type_id_t id_limit = 4000;

std::mutex registration_mutex;
/// The type of each id that Troupe has taken, and null for all other ids.
std::array<std::atomic<const std::type_info*>, id_limit> types_by_id;

/// CAF reallocates its table without a lock, so the table must grow before an actor system starts.
bool reserve_ids() {
  static const bool reserved = [] {
    caf::core::init_global_meta_objects();
    if (caf::detail::global_meta_objects().size() < id_limit)
      caf::detail::resize_global_meta_objects(id_limit);
    return true;
  }();
  return reserved;
}

[[maybe_unused]] const bool reserved_on_load = reserve_ids();

void store(caf::type_id_t id, const std::type_info& type, caf::detail::meta_object operations) {
  operations.type_name = type.name();
  operations.save_binary = [](caf::binary_serializer&, const void*) { return false; };
  operations.load_binary = [](caf::binary_deserializer&, void*) { return false; };
  operations.save = [](caf::serializer&, const void*) { return false; };
  operations.load = [](caf::deserializer&, void*) { return false; };
  caf::detail::set_global_meta_objects(id, {&operations, std::size_t{1}});
  types_by_id[id] = &type;
}

}  // namespace

caf::type_id_t register_type(const std::type_info& type, caf::detail::meta_object operations) {
  reserve_ids();
  const std::lock_guard guard{registration_mutex};
  // Ids are taken in descending order, so a registered type comes before the first free entry.
  for (caf::type_id_t id = id_limit - 1;; --id) {
    TROUPE_CHECK(id >= caf::first_custom_type_id, "CAF must have a free type id below 4000");
    if (const auto* known = registered_type(id); known != nullptr && *known == type) return id;
    if (caf::detail::global_meta_object_or_null(id) == nullptr) {
      store(id, type, operations);
      return id;
    }
  }
}

const std::type_info* registered_type(caf::type_id_t id) {
  return id < id_limit ? types_by_id[id].load() : nullptr;
}

void throw_unsupported(const std::type_info& type, const char* operation) {
  const auto* const advice = std::string{operation} == "copying"
                                 ? "; send each receiver a message of its own"
                                 : "; give it a default constructor";
  throw std::logic_error(
      formatted("the message type {} does not support {}{}", type.name(), operation, advice));
}

}  // namespace troupe::adapter

#endif
