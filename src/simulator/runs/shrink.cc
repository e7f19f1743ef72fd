#include "simulator/runs/shrink.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;

/// A smaller run may pass just by chance, so it is rejected only after this many variants of it have passed too.
constexpr std::uint64_t kVariants = 6;
/// The smallest step by which a failing run is shortened. Finer steps would not make the run easier to read.
constexpr std::int64_t kStepMilliseconds = 5;

class Shrinker {
 public:
  Shrinker(const RunSettings& failing, const Fails& fails) : best_(failing), fails_(fails) {}

  RunSettings shrink() {
    reduce();
    variants_ = kVariants;
    reduce();
    variants_ = 0;
    round_times();
    return std::move(best_);
  }

 private:
  void reduce() {
    for (bool changed = true; changed;) {
      changed = shorten();
      changed = drop_faults() || changed;
      changed = lower_counts() || changed;
      changed = unmix(&MixSettings::versions) || changed;
      changed = unmix(&MixSettings::flags) || changed;
    }
  }

  bool take_if_failing(RunSettings candidate) {
    const std::uint64_t present = candidate.variant;
    for (std::uint64_t i = 0; i <= variants_; ++i) {
      candidate.variant = present + i;
      if (fails_(candidate)) {
        best_ = std::move(candidate);
        return true;
      }
    }
    return false;
  }

  /// Lowers a number towards `low` while the run still fails. Tries the whole distance first, then half of it, then a
  /// quarter, and so on down to `step`.
  template <class Number, class Make>
  bool lower(Number present, Number low, Number step, Make make) {
    bool changed = false;
    for (Number way = present > low ? present - low : Number(); way >= step;) {
      if (take_if_failing(make(present - way))) {
        changed = true;
        present = present - way;
        way = std::min<Number>(way, present - low);
      } else {
        way = way / 2;
      }
    }
    return changed;
  }

  bool shorten() {
    return lower<std::int64_t>(best_.safety_phase / milliseconds(1), 0, kStepMilliseconds, [this](std::int64_t length) {
      RunSettings candidate = best_;
      candidate.safety_phase = milliseconds(length);
      std::erase_if(*candidate.faults.schedule,
                    [&](const FaultEvent& event) { return event.at >= candidate.safety_phase; });
      return candidate;
    });
  }

  bool lower_counts() {
    const auto groups = lower<std::uint32_t>(best_.groups, 1, 1, [this](std::uint32_t count) {
      RunSettings candidate = best_;
      candidate.groups = count;
      return candidate;
    });
    const auto watchers = lower<std::uint32_t>(best_.watchers, 0, 1, [this](std::uint32_t count) {
      RunSettings candidate = best_;
      candidate.watchers = count;
      return candidate;
    });
    // Keep at least one client, for the final writes of the liveness phase.
    const auto clients = lower<std::uint32_t>(best_.clients, 1, 1, [this](std::uint32_t count) {
      RunSettings candidate = best_;
      candidate.clients = count;
      return candidate;
    });
    return groups || watchers || clients;
  }

  /// Tries to turn off one kind of difference between the nodes, because a run with identical nodes is easier to
  /// understand.
  bool unmix(bool MixSettings::* what) {
    RunSettings candidate = best_;
    return std::exchange(candidate.nodes.mix.*what, false) && take_if_failing(std::move(candidate));
  }

  /// Tries to remove all faults, then halves, quarters, ... single ones, until no single one can be removed.
  bool drop_faults() {
    bool changed = false;
    for (std::size_t size = best_.faults.schedule->size(); size > 0;) {
      bool dropped = false;
      for (std::size_t first = 0; first < best_.faults.schedule->size();) {
        RunSettings candidate = best_;
        const auto begin = candidate.faults.schedule->begin() + static_cast<std::ptrdiff_t>(first);
        const std::size_t count = std::min(size, candidate.faults.schedule->size() - first);
        candidate.faults.schedule->erase(begin, begin + static_cast<std::ptrdiff_t>(count));
        if (take_if_failing(std::move(candidate))) {
          dropped = true;
        } else {
          first += size;
        }
      }
      changed = changed || dropped;
      if (!dropped || size > 1) {
        size = size == 1 ? 0 : (size + 1) / 2;
      }
    }
    return changed;
  }

  /// Tries to round the time of each fault down to whole milliseconds, which are easier to read.
  void round_times() {
    for (std::size_t i = 0; i < best_.faults.schedule->size(); ++i) {
      RunSettings candidate = best_;
      Duration& at = (*candidate.faults.schedule)[i].at;
      at = std::chrono::duration_cast<milliseconds>(at);
      if (at != (*best_.faults.schedule)[i].at) {
        (void)take_if_failing(std::move(candidate));
      }
    }
  }

  RunSettings best_;
  const Fails& fails_;
  std::uint64_t variants_ = 0;
};

}  // namespace

RunSettings shrink(const RunSettings& failing, const Fails& fails) {
  QUORATE_ASSERT(failing.faults.schedule.has_value(), "only a run whose faults are a list can be made smaller",
                 failing.seed);
  return Shrinker(failing, fails).shrink();
}

}  // namespace quorate::sim
