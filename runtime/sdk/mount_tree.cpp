#include <stdexcept>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/recipe.hpp>

namespace troupe::sdk::detail {

void mount_tree::must_be_inside(std::string_view path) const {
  if (is_at_or_below(path, mount_)) return;
  throw std::logic_error(
      formatted("a decision may write only at and below its mount {}, not at {}", mount_, path));
}

void mount_tree::must_be_readable(std::string_view path, const blob& data) {
  constexpr std::size_t most_bytes_of_node = 0xfffff;  // jute.maxbuffer of ZooKeeper's clients
  if (data.size() <= most_bytes_of_node) return;
  throw std::logic_error(
      formatted("a znode may hold at most {} bytes, but the decision writes {} to {}",
                most_bytes_of_node, data.size(), path));
}

decision_tree::created mount_tree::create(create_op op, session_id owner) {
  const bool on_the_way = !op.path.empty() && !op.sequential && is_at_or_below(mount_, op.path);
  if (!on_the_way) must_be_inside(op.path);
  must_be_readable(op.path, op.data);
  return whole_.create(std::move(op), owner);
}

error_code mount_tree::remove(std::string_view path, std::int32_t version) {
  must_be_inside(path);
  return whole_.remove(path, version);
}

error_code mount_tree::set_data(std::string_view path, blob data, std::int32_t version) {
  must_be_inside(path);
  must_be_readable(path, data);
  return whole_.set_data(path, std::move(data), version);
}

}  // namespace troupe::sdk::detail
