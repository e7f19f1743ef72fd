// Reads a key space for `quorate backup`.
//
// A backup iterates over keys, not over ranges. It requests the range that contains the next key, reads it, and
// continues at the end that the range had then. So splits and merges cause no gap and no overlap. Each raw range is
// read at its own point in time. All pages of a transactional key space are read at one timestamp.

#include "range/backup.h"

#include <algorithm>
#include <chrono>
#include <cstdio>

#include "base/text.h"
#include "env/posix/entropy.h"
#include "range/paged_reader.h"
#include "server/command_line/output.h"

namespace quorate::range_cli {
namespace {

/// Holds back GC with a service safe point at the backup's timestamp, which expires if the process is killed. Losing it
/// cannot corrupt the backup: a range rejects a read whose versions may have been collected.
class ServiceSafePointGuard {
 public:
  explicit ServiceSafePointGuard(RangeClient& client)
      : client_(client),
        name_(std::string(ranges::kBackupSafePointPrefix) + hex(posix::SystemEntropy().next())),
        ttl_(std::clamp<std::chrono::milliseconds>(client.timeout(), kShortestTtl, kLongestTtl)) {}
  ~ServiceSafePointGuard() {
    const ranges::ServiceSafePointCommand release{.name = name_, .at = at_};
    // Try twice: after a failure, the second call goes to another member.
    if (at_ != 0 && !set_service_safe_point(client_, release) && !set_service_safe_point(client_, release)) {
      print_format(stderr, "the service safe point %s was not released; it will expire automatically\n", name_.c_str());
    }
  }
  ServiceSafePointGuard(const ServiceSafePointGuard&) = delete;
  ServiceSafePointGuard& operator=(const ServiceSafePointGuard&) = delete;

  /// Makes one attempt to choose the backup's timestamp and to set the service safe point there.
  Status take() {
    const Result<ranges::mvcc::Timestamp> now = take_timestamp(client_);
    QUORATE_TRY(now);
    at_ = *now;
    return set(/*if_passed=*/ErrorCode::busy);  // the next attempt takes a newer timestamp
  }
  /// Makes one attempt to renew the service safe point, if a renewal is due.
  Status renew() {
    if (std::chrono::steady_clock::now() < renew_at_) {
      return {};
    }
    return set(/*if_passed=*/ErrorCode::invalid);  // no retry brings back the versions that GC has removed
  }
  [[nodiscard]] ranges::mvcc::Timestamp at() const { return at_; }

 private:
  static constexpr std::chrono::seconds kShortestTtl{5};
  static constexpr std::chrono::minutes kLongestTtl{10};
  /// The maximum interval between renewals of the backup's service safe point. Each renewal fetches a timestamp. After
  /// a minute without any timestamp request, the cluster's time may jump forward, which would expire the service safe
  /// point.
  static constexpr std::chrono::seconds kLongestPause{30};

  Status set(ErrorCode if_passed) {
    const auto requested_at = std::chrono::steady_clock::now();
    const Result<ranges::mvcc::Timestamp> held =
        set_service_safe_point(client_, {.name = name_, .at = at_, .ttl_ms = static_cast<std::uint64_t>(ttl_.count())});
    QUORATE_TRY(held);
    if (*held != at_) {
      return fail(
          if_passed,
          "the safe point has passed the backup's timestamp, because its service safe point was not renewed within " +
              std::to_string(ttl_.count() / 1000) + " s (--wait). Restart the backup");
    }
    renew_at_ = requested_at + std::min<std::chrono::milliseconds>(ttl_ / 5, kLongestPause);
    return {};
  }

  RangeClient& client_;
  const std::string name_;
  const std::chrono::milliseconds ttl_;
  ranges::mvcc::Timestamp at_ = 0;
  std::chrono::steady_clock::time_point renew_at_;
};

class Saver {
 public:
  Saver(RangeClient& client, ClusterTime time, ranges::BackupSink& sink) : client_(client), time_(time), sink_(sink) {}

  Status save_raw() {
    do {
      QUORATE_TRY(client_.repeat([this] { return save_range(); }));
    } while (!from_.empty());
    return {};
  }
  Status save_transactional() {
    ServiceSafePointGuard service_safe_point(client_);
    QUORATE_TRY(client_.repeat([&service_safe_point] { return service_safe_point.take(); }));
    QUORATE_TRY(sink_.set_timestamp(service_safe_point.at()));
    do {
      QUORATE_TRY(save_page(service_safe_point));
    } while (!from_.empty());
    return {};
  }

 private:
  /// One attempt to save the keys from `from_` to the end of its range.
  Status save_range() {
    QUORATE_TRY(sink_.drop_open_range());
    Result<ranges::Reply> page = read_first_page(client_, from_);
    QUORATE_TRY(page);
    const ranges::Descriptor range = page->ranges.front();
    const std::uint64_t moment = time_.unix_seconds();  // the remaining TTLs in all pages count from this time
    QUORATE_TRY(sink_.begin_range(from_, range.is_manual_split && range.start == from_));
    for (;;) {
      for (ranges::Pair& pair : page->pairs) {
        pair.ttl_s += pair.ttl_s == 0 ? 0 : moment;
      }
      QUORATE_TRY(add(*page));
      if (page->view == 0) {
        break;
      }
      page = read_next_page(client_, *page, from_);
      QUORATE_TRY(page);
    }
    sink_.end_range();
    from_ = range.end;
    return {};
  }
  /// Saves the page that starts at `from_`. Only the read is repeated, because the sink cannot take back half a page.
  Status save_page(ServiceSafePointGuard& service_safe_point) {
    Result<ranges::Reply> page;
    const auto read = [&]() -> Status {
      QUORATE_TRY(service_safe_point.renew());
      page = read_page_at(client_, service_safe_point.at(), from_);
      return page ? Status() : std::unexpected(page.error());
    };
    QUORATE_TRY(client_.repeat(read));
    const ranges::Descriptor& range = page->ranges.front();
    if (range.start == from_) {
      QUORATE_TRY(sink_.begin_range(from_, range.is_manual_split));
    }
    from_ = page->next.view();
    return add(*page);
  }
  Status add(const ranges::Reply& page) {
    QUORATE_TRY(sink_.add(page.pairs));
    progress_.report("read " + std::to_string(keys_ += page.pairs.size()) + " keys");
    return {};
  }

  RangeClient& client_;
  const ClusterTime time_;
  ranges::BackupSink& sink_;
  Progress progress_;
  std::uint64_t keys_ = 0;
  std::string from_;  ///< the next key to save; empty at the beginning and at the end
};

}  // namespace

Status read_key_space(RangeClient& client, ClusterTime time, ranges::BackupSink& sink) {
  Saver saver(client, time, sink);
  return client.kind() == ranges::KeySpaceKind::raw ? saver.save_raw() : saver.save_transactional();
}

}  // namespace quorate::range_cli
