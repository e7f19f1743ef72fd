#include "node/health/trends.h"

#include <algorithm>

namespace quorate::health {
namespace {

/// The free space below which a disk counts as nearly full.
std::uint64_t disk_limit(std::uint64_t total_bytes) { return std::min<std::uint64_t>(2ULL << 30, total_bytes / 10); }

}  // namespace

bool is_nearly_full(std::uint64_t free_bytes, std::uint64_t total_bytes) {
  return free_bytes < disk_limit(total_bytes);
}

void Trends::note_sync(Instant now, Duration took) {
  if (took >= election_timeout_ / 2) {
    slow_sync_ = now;
  }
}

void Trends::complete(Instant now, NodeReport& report) {
  complete_progress(now, report);
  complete_clocks(now, report);
  complete_restarts(now, report);
  if (report.exhausted_millicores > 0) {
    slow_sync_.reset();  // it may have waited for CPU
  }
  complete_disk(now, report.disk);
  complete_resources(report);
}

void Trends::complete_resources(NodeReport& report) {
  for (ResourceUsage& usage : report.resources) {
    bool& was_nearly_full = was_nearly_full_[usage.resource];
    // A node needs few inodes, and other programs may use most of them for good.
    const double warning_share = usage.resource == Resource::inodes ? 0.9 : 0.8;
    const double share = was_nearly_full ? warning_share - 0.05 : warning_share;
    const bool is_near = usage.resource == Resource::disk
                             ? report.disk.is_nearly_full
                             : static_cast<double>(usage.used) >= share * static_cast<double>(usage.limit);
    usage.is_nearly_full = was_nearly_full = is_near || usage.is_full;
  }
}

void Trends::complete_disk(Instant now, DiskReport& disk) {
  constexpr Duration kSampleInterval = std::chrono::seconds(10);
  constexpr std::size_t kSamples = 30;
  constexpr double kMaxSecondsLeft = 365.0 * 24 * 3600;
  if (free_bytes_.empty() || now - free_bytes_.back().first >= kSampleInterval) {
    free_bytes_.emplace_back(now, disk.free_bytes);
  }
  if (free_bytes_.size() > kSamples) {
    free_bytes_.pop_front();
  }
  const auto [since, free_before] = free_bytes_.front();
  if (now - since >= kSampleInterval && free_before > disk.free_bytes && disk.free_bytes > disk.reserve_bytes) {
    const double seconds = std::chrono::duration<double>(now - since).count() *
                           static_cast<double>(disk.free_bytes - disk.reserve_bytes) /
                           static_cast<double>(free_before - disk.free_bytes);
    disk.time_left = std::chrono::seconds(static_cast<std::int64_t>(std::min(seconds, kMaxSecondsLeft)));
  }
  // The state "nearly full" ends only 25% above the limit. Otherwise it could change with each new log segment.
  const std::uint64_t limit = std::max(disk_limit(disk.total_bytes), disk.reserve_bytes / 2 * 3);
  is_nearly_full_ = disk.free_bytes < (is_nearly_full_ ? limit + limit / 4 : limit);
  // A short burst of writes must not cause a warning, so the trend counts only after a minute.
  const bool fills_up = disk.time_left && *disk.time_left < kDiskWarningTime &&
                        disk.free_bytes < disk.total_bytes / 2 && now - since >= std::chrono::minutes(1);
  disk.is_nearly_full = is_nearly_full_ || fills_up;
  disk.is_slow = disk.is_slow || (slow_sync_ && now - *slow_sync_ < kSlowDiskMemory);
}

/// Marks the members that are behind. Lag is measured in time rather than in entries, which detects both a slow member
/// and one that has stopped.
void Trends::complete_progress(Instant now, NodeReport& report) {
  auto before = std::exchange(targets_, {});
  for (ServiceReport& service : report.services) {
    for (Progress& progress : service.progress) {
      const PeerReport* peer = report.find_peer(progress.node);
      if (peer == nullptr || !peer->is_linked) {
        continue;
      }
      const std::pair key(service.first_group, progress.node);
      std::deque<Target>& targets = targets_[key] = std::move(before[key]);
      std::erase_if(targets, [&progress](const Target& target) { return progress.match >= target.match; });
      if (targets.empty() || now - targets.back().since >= std::chrono::seconds(1)) {
        targets.push_back({service.commit, now});
      }
      while (targets.size() > 1 && now - targets[1].since >= kBehind) {
        targets.pop_front();  // the newest overdue target decides
      }
      progress.is_behind = now - targets.front().since >= kBehind;
    }
  }
}

void Trends::complete_clocks(Instant now, NodeReport& report) {
  const auto before = std::exchange(clocks_apart_, {});
  for (PeerReport& peer : report.peers) {
    Instant since = now;
    if (peer.is_linked && peer.clock_offset && std::chrono::abs(*peer.clock_offset) >= kClockOffset) {
      const auto known = before.find(peer.node);
      since = clocks_apart_[peer.node] = known == before.end() ? now : known->second;
    }
    if (now - since < kClockGracePeriod) {
      peer.clock_offset.reset();
    }
  }
}

/// Fills in how often each peer has restarted recently, from the growth of its incarnation number. Each start raises
/// that number by one, so even processes that exited before they connected are counted.
void Trends::complete_restarts(Instant now, NodeReport& report) {
  std::erase_if(incarnations_, [&report](const auto& one) { return report.find_peer(one.first) == nullptr; });
  for (PeerReport& peer : report.peers) {
    if (peer.incarnation.is_none()) {
      continue;
    }
    std::map<Incarnation, Instant>& seen = incarnations_[peer.node];
    seen.erase(seen.upper_bound(peer.incarnation), seen.end());  // its disk may have been rolled back
    seen.try_emplace(peer.incarnation, now);
    while (seen.size() > 1 && now - std::next(seen.begin())->second >= kRestartMemory) {
      seen.erase(seen.begin());
    }
    peer.restarts = peer.incarnation.value() - seen.begin()->first.value();
  }
}

}  // namespace quorate::health
