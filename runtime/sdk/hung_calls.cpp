#include <troupe/sdk/hung_calls.hpp>

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>
#include <vector>

#include <troupe/sdk/replace_file.hpp>

namespace troupe::sdk {
namespace {

constexpr std::size_t most_titles = 100;
constexpr std::size_t most_bytes = 64 * 1024;

std::vector<std::string> read(disk& disk) {
  std::vector<std::string> titles;
  auto file = disk.open(hung_calls::file, disk::mode::read);
  if (!file) return titles;
  std::string text(most_bytes, '\0');
  const auto size = (*file)->read_at(0, std::as_writable_bytes(std::span{text}));
  text.resize(size ? *size : 0);
  for (std::size_t begin = 0, end = 0; (end = text.find('\n', begin)) != std::string::npos;
       begin = end + 1)
    titles.push_back(text.substr(begin, end - begin));
  return titles;
}

class refused_decision final : public decision {
public:
  explicit refused_decision(std::string title) : title_(std::move(title)) {}
  [[nodiscard]] blob decide(decision_tree&) const override {
    throw decision_refused(error_code::decision_failed,
                           "it hung when it was made for this call before, and ended the server: " +
                               title_);
  }
  [[nodiscard]] std::string_view name() const noexcept override { return title_; }

private:
  const std::string title_;
};

}  // namespace

std::string title_of(std::string_view name, const call_identity& asked_by) {
  std::string title{name};
  if (asked_by.session)
    title += " (session " + to_string(asked_by.session) + ", request " +
             std::to_string(asked_by.number) + ")";
  std::replace(title.begin(), title.end(), '\n', ' ');
  return title;
}

hung_calls::hung_calls(disk& disk) {
  for (auto& one : read(disk))
    titles_.insert(std::move(one));
}

std::shared_ptr<const decision> hung_calls::refusal_of(const decision& what) const {
  if (!contains(what.name(), what.asked_by())) return nullptr;
  return std::make_shared<refused_decision>(title_of(what.name(), what.asked_by()));
}

log::field hung_calls::note(disk& disk, std::string_view name, const call_identity& asked_by) {
  constexpr const char* refused = "refused_from_now_on";
  if (!asked_by.session) return {refused, "no: it was for no call"};
  auto titles = read(disk);
  titles.push_back(title_of(name, asked_by));
  std::string text;
  for (auto one = titles.rbegin(); one != titles.rend(); ++one) {
    if (one - titles.rbegin() == most_titles || text.size() + one->size() >= most_bytes) break;
    text.insert(0, *one + "\n");
  }
  const auto failed = replace_file(disk, file, text);
  return {refused, failed ? "no: " + failed->message : "yes"};
}

}  // namespace troupe::sdk
