/// Those who want one lock in a simulated ensemble, and write to a store while they have it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim_world.hpp"

namespace locks::test {

/// A store elsewhere that compares tokens, as one must that relies on a lock. It judges exclusion:
/// whoever is refused must have lost the lock before somebody wrote who came later.
class fencing_store {
public:
  /// False: somebody with a newer token has written or read, and nothing is done.
  bool write(const lock_caller::held& by);
  /// False: somebody with a newer token has written.
  bool read(const lock_caller::held& by);
  /// How often a reader came after a newer one: they had the lock together.
  [[nodiscard]] std::size_t shared() const noexcept { return shared_; }
  /// Nodes of those who were refused.
  [[nodiscard]] const std::vector<std::string>& refused() const noexcept { return refused_; }

private:
  lock_caller::held newest_;  ///< of writers
  std::uint64_t newest_reader_ = 0;
  std::size_t shared_ = 0;
  std::vector<std::string> refused_;
};

/// What all competitors have in common.
struct arena {
  static constexpr const char* path = "/locks/a";
  static constexpr troupe::milliseconds session_timeout{3'000};

  /// Who leads, as far as somebody outside can know: whoever stands still is not asked.
  std::optional<std::uint32_t> leader();

  sim_world world;
  std::int32_t priorities = -1;  ///< of candidates, from 0 to this; negative: it is no election
  bool readers = false;          ///< it is a read/write lock, and most native callers read
  fencing_store store = {};
  std::uint32_t led_by = 0;
  int leaders = 0;                         ///< how often somebody else led
  std::vector<std::uint64_t> grants = {};  ///< tokens that the recipe gave
  std::vector<std::uint64_t> finds = {};   ///< and those that plain clients found to be theirs
};

/// A caller of the recipe, in the process of a member.
class native_competitor {
public:
  native_competitor(std::uint32_t member, std::uint32_t number)
      : member_(member), number_(number) {}

  /// @param wishes whether it begins to ask for the lock when it has nothing to do.
  void step(arena& at, bool wishes);
  [[nodiscard]] bool idle() const noexcept { return now_ == stage::idle; }

private:
  enum class stage { idle, asking, holding, releasing, refused };

  [[nodiscard]] bool reads(const arena& at) const noexcept { return at.readers && number_ >= 2; }
  bool use_store(arena& at) const;
  bool has_session(arena& at);
  void call(arena& at, std::uint32_t leader);
  void take_answer(arena& at, std::uint32_t leader);

  std::uint32_t member_, number_;
  stage now_ = stage::idle;
  troupe::session_id session_;
  std::uint64_t request_ = 0;
  std::uint64_t call_ = 0;   ///< under way; zero: none
  std::uint32_t asked_ = 0;  ///< the member that has it
  lock_caller::held has_;
};

/// The same by Curator's recipe, at the client's own server: a node in the line, and looks at it.
/// It outlives the arena, whose end may still answer it.
class plain_competitor {
public:
  plain_competitor(std::uint32_t member, std::string uuid)
      : member_(member), uuid_(std::move(uuid)) {}

  void step(arena& at, bool wishes);
  [[nodiscard]] bool idle() const noexcept { return now_ == stage::idle; }

private:
  enum class stage { idle, waiting, holding, leaving, refused, busy };

  void make(arena& at);
  void look(arena& at);
  void leave(arena& at);

  std::uint32_t member_;
  std::string uuid_;
  stage now_ = stage::idle;  ///< busy: an answer is to come
  troupe::session_id session_;
  std::uint64_t attempt_ = 0;  ///< answers to earlier ones do not count
  lock_caller::held node_;
};

/// Asks who leads, one term after the other.
class term_listener {
public:
  void step(arena& at);
  /// Of all that had the lock between two terms, none may be left out unless that is said.
  void check(const std::vector<std::uint64_t>& tokens) const;
  [[nodiscard]] std::size_t heard() const noexcept { return heard_.size(); }

private:
  std::uint64_t call_ = 0;
  std::uint32_t asked_ = 0;
  std::vector<lock_caller::term> heard_;
};

}  // namespace locks::test
