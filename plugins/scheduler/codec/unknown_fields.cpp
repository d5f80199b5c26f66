#include "codec/unknown_fields.hpp"

#include <algorithm>
#include <vector>

#include <capnp/any.h>
#include <capnp/schema.h>
#include <schemas/scheduler.capnp.h>
#include <troupe/sdk/recipe_codec.hpp>

#include "codec/capnp_bytes.hpp"
#include "codec/record_codec.hpp"
#include "codec/run_codec.hpp"

namespace scheduler {
namespace {

/// Zero for a pointer.
unsigned data_bits_of(capnp::Type type) {
  if (type.isBool()) return 1;
  if (type.isInt8() || type.isUInt8()) return 8;
  if (type.isInt16() || type.isUInt16() || type.isEnum()) return 16;
  if (type.isInt32() || type.isUInt32() || type.isFloat32()) return 32;
  return type.isInt64() || type.isUInt64() || type.isFloat64() ? 64 : 0;
}

/// The places of this release's fields in a struct without groups and unions. A new field lies
/// behind them, or in their padding.
class known_layout {
public:
  explicit known_layout(capnp::StructSchema schema)
      : bits_(schema.getProto().getStruct().getDataWordCount() * sizeof(capnp::word)),
        pointers_(schema.getProto().getStruct().getPointerCount()) {
    for (const auto field : schema.getFields()) {
      const auto width = data_bits_of(field.getType());
      const auto first = field.getProto().getSlot().getOffset() * width;
      for (auto bit = first; bit < first + width; ++bit)
        bits_.at(bit / 8) |= static_cast<kj::byte>(1U << (bit % 8));
    }
  }

  [[nodiscard]] bool covers(capnp::AnyStruct::Reader stored) const {
    const auto data = stored.getDataSection();
    for (std::size_t i = 0; i < data.size(); ++i)
      if (unknown_bits(data, i) != 0) return false;
    return stored.getPointerSection().size() <= pointers_;
  }

  void merge(capnp::AnyStruct::Reader known, capnp::AnyStruct::Reader stored,
             capnp::AnyPointer::Builder root) const {
    const auto known_data = known.getDataSection(), stored_data = stored.getDataSection();
    const auto known_pointers = known.getPointerSection();
    const auto stored_pointers = stored.getPointerSection();
    const auto words = std::max(known_data.size(), stored_data.size()) / sizeof(capnp::word);
    auto merged = root.initAsAnyStruct(
        static_cast<std::uint16_t>(words),
        static_cast<std::uint16_t>(std::max(known_pointers.size(), stored_pointers.size())));
    auto data = merged.getDataSection();
    std::copy(known_data.begin(), known_data.end(), data.begin());
    for (std::size_t i = 0; i < stored_data.size(); ++i)
      data[i] |= unknown_bits(stored_data, i);
    for (unsigned i = 0; i < known_pointers.size(); ++i)
      merged.getPointerSection()[i].set(known_pointers[i]);
    for (unsigned i = pointers_; i < stored_pointers.size(); ++i)
      merged.getPointerSection()[i].set(stored_pointers[i]);
  }

private:
  [[nodiscard]] kj::byte unknown_bits(kj::ArrayPtr<const kj::byte> data, std::size_t at) const {
    return at < bits_.size() ? static_cast<kj::byte>(data[at] & ~bits_[at]) : data[at];
  }

  std::vector<kj::byte> bits_;
  unsigned pointers_;
};

/// An unknown field that is corrupt is dropped.
troupe::blob with_unknown_fields(const known_layout& layout, const troupe::blob& known,
                                 const troupe::blob& stored) {
  namespace sdk = troupe::sdk;
  try {
    return sdk::read_params<capnp::AnyStruct>(stored, [&](capnp::AnyStruct::Reader before) {
      if (layout.covers(before)) return known;
      return sdk::read_params<capnp::AnyStruct>(known, [&](capnp::AnyStruct::Reader after) {
        return encoded<capnp::AnyPointer>([&](auto root) { layout.merge(after, before, root); });
      });
    });
  } catch (const sdk::bad_call&) {
    return known;
  }
}

auto stored_schema(const job_record&) { return capnp::Schema::from<wire::JobRecord>(); }
auto stored_schema(const trigger_record&) { return capnp::Schema::from<wire::TriggerRecord>(); }
auto stored_schema(const dropped_record&) { return capnp::Schema::from<wire::DroppedRecord>(); }
auto stored_schema(const run_znode&) { return capnp::Schema::from<wire::RunRecord>(); }
auto stored_schema(const bulk_record&) { return capnp::Schema::from<wire::BulkRecord>(); }
auto stored_schema(const task_record&) { return capnp::Schema::from<wire::TaskRecord>(); }
auto stored_schema(const holding_record&) { return capnp::Schema::from<wire::HoldingRecord>(); }
auto stored_schema(const pool_record&) { return capnp::Schema::from<wire::PoolRecord>(); }

}  // namespace

template <class Record>
troupe::blob encode_update(const Record& record, const troupe::blob& stored) {
  static const known_layout layout{stored_schema(record)};
  auto known = encode(record);
  if (known == stored) return known;
  return with_unknown_fields(layout, known, stored);
}

template troupe::blob encode_update(const job_record&, const troupe::blob&);
template troupe::blob encode_update(const trigger_record&, const troupe::blob&);
template troupe::blob encode_update(const dropped_record&, const troupe::blob&);
template troupe::blob encode_update(const run_znode&, const troupe::blob&);
template troupe::blob encode_update(const bulk_record&, const troupe::blob&);
template troupe::blob encode_update(const task_record&, const troupe::blob&);
template troupe::blob encode_update(const holding_record&, const troupe::blob&);
template troupe::blob encode_update(const pool_record&, const troupe::blob&);

}  // namespace scheduler
