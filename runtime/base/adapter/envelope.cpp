#include <troupe/adapter/envelope.hpp>

#if CAF_MAJOR_VERSION == 0

#include <memory>
#include <stdexcept>

#include <caf/detail/message_data.hpp>
#include <caf/message.hpp>
#include <caf/sec.hpp>
#include <caf/type_erased_value.hpp>

#include <troupe/base/text.hpp>

namespace troupe {
namespace {

[[noreturn]] void refuse_copy(const std::type_info& type) {
  throw std::logic_error(formatted(
      "a message between Troupe's actors cannot be copied: {}; this is a bug, so please report it",
      type.name()));
}

/// An envelope as the content of a message.
class kept_envelope final : public caf::detail::message_data {
public:
  explicit kept_envelope(any_envelope* what) : what_(what) {}

  kept_envelope* copy() const override { refuse_copy(*what_->type(0).second); }
  using caf::type_erased_tuple::copy;
  caf::type_erased_value_ptr copy(std::size_t at) const override { return what_->copy(at); }
  std::size_t size() const noexcept override { return what_->size(); }
  std::uint32_t type_token() const noexcept override { return what_->type_token(); }
  const void* get(std::size_t at) const noexcept override { return what_->get(at); }
  void* get_mutable(std::size_t at) override { return what_->get_mutable(at); }
  caf::rtti_pair type(std::size_t at) const noexcept override { return what_->type(at); }
  std::string stringify(std::size_t at) const override { return what_->stringify(at); }
  using caf::type_erased_tuple::load;
  caf::error load(std::size_t at, caf::deserializer& from) override {
    return what_->load(at, from);
  }
  using caf::type_erased_tuple::save;
  caf::error save(std::size_t at, caf::serializer& to) const override {
    return what_->save(at, to);
  }

private:
  std::unique_ptr<any_envelope, caf::detail::disposer> what_;
};

}  // namespace

caf::message any_envelope::move_content_to_message() {
  return caf::message{caf::message::data_ptr{new kept_envelope(moved()), false}};
}

caf::message any_envelope::copy_content_to_message() const { refuse_copy(type_); }

std::uint32_t any_envelope::type_token() const noexcept {
  return caf::make_type_token<any_envelope>();  // that of all types which CAF does not number
}

std::string any_envelope::stringify(std::size_t) const { return adapter::message_name(type_); }

caf::type_erased_value_ptr any_envelope::copy(std::size_t) const { refuse_copy(type_); }

caf::error any_envelope::load(std::size_t, caf::deserializer&) { return caf::sec::unknown_type; }

caf::error any_envelope::save(std::size_t, caf::serializer&) const {
  return caf::sec::unknown_type;
}

}  // namespace troupe

#endif
