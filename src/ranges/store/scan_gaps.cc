#include "ranges/store/scan_gaps.h"

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>

namespace quorate::ranges {
namespace {

constexpr std::size_t kMaxGaps = 32;  ///< each put checks them all

}  // namespace

struct ScanGaps::Gap {
  enum class State : std::uint8_t { scanning, scanned, known, useless };

  /// Keeps the part that the scan passes before it reaches `key`.
  void cut_at(ByteView key) {
    if (key < keys.from || key >= keys.to) {
      return;
    }
    if (is_backward) {
      keys.from = std::string(key) + '\0';
    } else {
      keys.to = key;
    }
  }
  [[nodiscard]] bool contains(const Gap& other) const {
    return keys.from <= other.keys.from && other.keys.to <= keys.to;
  }
  [[nodiscard]] bool has_start_of(const env::Selection::Interval& scan, bool scans_backward) const {
    return scans_backward ? keys.from < scan.to && scan.to <= keys.to : keys.from <= scan.from && scan.from < keys.to;
  }

  env::Selection::Interval keys;  ///< only the loop uses it
  bool is_backward = false;
  // The cursor owns the next two until it sets `state`.
  std::uint64_t since = 0;  ///< all keys of the gap are absent from this time on
  std::optional<std::string> first_key;
  std::atomic<State> state = State::scanning;
};

/// Notes the first key that may exist. That is worth a gap only if the loop could not reach it at once.
class ScanGaps::Cursor final : public env::RecordCursor {
 public:
  Cursor(std::unique_ptr<env::RecordCursor> records, std::shared_ptr<Gap> gap, const View& view)
      : records_(std::move(records)), gap_(std::move(gap)), view_(view) {}
  ~Cursor() override {
    if (gap_ != nullptr) {
      gap_->state = Gap::State::useless;
    }
  }
  Cursor(const Cursor&) = delete;
  Cursor& operator=(const Cursor&) = delete;

  [[nodiscard]] bool valid() const override {
    const bool is_valid = records_->valid();
    if (gap_ != nullptr) {
      observe(is_valid);
    }
    return is_valid;
  }
  [[nodiscard]] ByteView key() const override { return records_->key(); }
  [[nodiscard]] ByteView value() const override { return records_->value(); }
  void next() override { records_->next(); }
  [[nodiscard]] Status status() const override { return records_->status(); }
  [[nodiscard]] bool is_cached() override {
    const bool is_cached = records_->is_cached();
    is_slow_ = is_slow_ || !is_cached;
    return is_cached;
  }

 private:
  void observe(bool is_valid) const {
    if (view_.absent_since == nullptr) {
      gap_->since = view_.time;
    } else if (const auto since = is_valid ? view_.absent_since(records_->value()) : std::nullopt) {
      gap_->since = std::max(gap_->since, *since);
      return;
    }
    const bool is_useful = is_slow_ && records_->status();
    if (is_useful && is_valid) {
      gap_->first_key = records_->key();
    }
    std::exchange(gap_, nullptr)->state = is_useful ? Gap::State::scanned : Gap::State::useless;
  }

  const std::unique_ptr<env::RecordCursor> records_;
  mutable std::shared_ptr<Gap> gap_;  ///< null once its end is known
  const View view_;
  bool is_slow_ = false;
};

void ScanGaps::on_put(ByteView record_key) {
  for (const std::shared_ptr<Gap>& gap : gaps_) {
    gap->cut_at(record_key);
  }
}

void ScanGaps::take_results() {
  for (const std::shared_ptr<Gap>& gap : gaps_) {
    if (gap->state != Gap::State::scanned) {
      continue;
    }
    if (gap->first_key) {
      gap->cut_at(*gap->first_key);
    }
    for (const std::shared_ptr<Gap>& older : gaps_) {
      if (older->state == Gap::State::known && gap->contains(*older)) {
        older->state = Gap::State::useless;
      }
    }
    gap->state = Gap::State::known;
  }
  std::erase_if(gaps_, [](const std::shared_ptr<Gap>& gap) {
    return gap->state == Gap::State::useless || gap->keys.from >= gap->keys.to;
  });
}

std::shared_ptr<ScanGaps::Gap> ScanGaps::begin_scan(env::Selection::Interval& whole, bool is_backward,
                                                    const View& view) {
  if (std::exchange(range_version_, view.range_version) != view.range_version) {
    clear();
  }
  take_results();
  auto found = std::make_shared<Gap>();
  found->keys = whole;
  found->is_backward = is_backward;
  const auto is_usable = [&](const std::shared_ptr<Gap>& gap) {
    return gap->state == Gap::State::known && gap->since <= view.time && gap->has_start_of(whole, is_backward);
  };
  for (auto at = std::ranges::find_if(gaps_, is_usable); at != gaps_.end() && whole.from < whole.to;
       at = std::ranges::find_if(gaps_, is_usable)) {
    const Gap& gap = **at;
    found->since = std::max(found->since, gap.since);
    if (is_backward) {
      whole.to = std::max(whole.from, gap.keys.from);
    } else {
      whole.from = std::min(whole.to, gap.keys.to);
    }
    std::rotate(at, at + 1, gaps_.end());
  }
  if (gaps_.size() == kMaxGaps) {
    // A burst of scans must not displace what is known.
    const auto is_running = [](const std::shared_ptr<Gap>& gap) { return gap->state == Gap::State::scanning; };
    const auto running = std::ranges::find_if(gaps_.rbegin(), gaps_.rend(), is_running);
    gaps_.erase(running == gaps_.rend() ? gaps_.begin() : std::prev(running.base()));
  }
  return gaps_.emplace_back(std::move(found));
}

std::unique_ptr<env::RecordCursor> ScanGaps::observe(std::unique_ptr<env::RecordCursor> records,
                                                     std::shared_ptr<Gap> gap, const View& view) {
  return std::make_unique<Cursor>(std::move(records), std::move(gap), view);
}

}  // namespace quorate::ranges
