#include <troupe/base/history_origin.hpp>

#include <algorithm>
#include <array>

#include <troupe/base/text.hpp>

#include "runtime/base/internal/grouped_ids.hpp"

namespace troupe {
namespace {

constexpr std::array<std::string_view, 5> origin_kind_names{"ordinary", "restored", "recovered",
                                                            "imported", "lost"};

}  // namespace

std::string encode_origin(const history_origin& origin) {
  std::string text = "troupe-origin 1\nkind ";
  text += origin_kind_names.at(static_cast<std::size_t>(origin.kind));
  text += formatted("\ntime_ms {}", origin.time.ms);
  text += "\nzxid " + ensemble_id_text(origin.last.value);
  text += "\nsource " + ensemble_id_text(origin.source);
  text += "\nsupersedes " + ensemble_id_text(origin.supersedes);
  text += formatted("\nimport_epoch {}", origin.import_epoch);
  text += formatted("\nreplaced_epoch {}", origin.replaced_epoch);
  return text + "\n";
}

std::optional<history_origin> decode_origin(std::string_view text) {
  const auto plain = internal::with_ungrouped_ids(text);
  std::string_view rest = plain;
  const auto next_value = [&rest] {
    const auto line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    return line.substr(line.find(' ') + 1);
  };
  const auto read_number = [&]<class Number>(Number& number, int base) {
    number = parse_number<Number>(next_value(), base).value_or(0);
  };
  next_value();
  const auto* const name = std::ranges::find(origin_kind_names, next_value());
  if (name == origin_kind_names.end()) return std::nullopt;
  history_origin origin;
  origin.kind = static_cast<origin_kind>(name - origin_kind_names.begin());
  read_number(origin.time.ms, 10);
  read_number(origin.last.value, 16);
  read_number(origin.source, 16);
  read_number(origin.supersedes, 16);
  read_number(origin.import_epoch, 10);
  read_number(origin.replaced_epoch, 10);
  // The comparison also checks the title, the keys and the numbers.
  if (encode_origin(origin) != plain) return std::nullopt;
  return origin;
}

std::string ensemble_id_text(std::uint64_t id) { return hex_number(id, internal::id_digits); }

std::optional<std::uint64_t> parse_ensemble_id(std::string_view text) {
  const auto id = parse_number<std::uint64_t>(text, 16).value_or(0);
  if (text.size() != 16 || id == 0) return std::nullopt;
  return id;
}

}  // namespace troupe
