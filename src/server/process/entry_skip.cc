#include "server/process/entry_skip.h"

#include <algorithm>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "codec/crc32c.h"
#include "env/posix/entropy.h"

namespace quorate::server {
namespace {

std::string file_name_of(const EntrySkip& skip) {
  return fmt::format("skipped-{}-{}-{}", skip.group.value(), skip.first.value(), skip.last.value());
}

/// A sum, so that the order of several skips does not matter.
ClusterId cluster_after(const EntrySkip& skip) {
  return ClusterId(skip.cluster.value() + 1 + codec::crc32c(file_name_of(skip)));
}

/// No other member has this id, so a partly changed log reaches neither the old cluster nor the new one.
ClusterId cluster_during(const EntrySkip& skip, const posix::DataDirectory& directory) {
  return ClusterId(cluster_after(skip).value() ^ directory.data_dir_id());
}

/// Stops the loop after a fetch or a failure, and keeps the first error.
struct LogWaiter final : wal::LogEvents {
  explicit LogWaiter(posix::EventLoop& own) : loop(own) {}
  void on_done(std::uint64_t, Status done) {
    outcome = outcome ? std::move(done) : outcome;
    loop.stop();
  }
  void on_durable(GroupId, WriteSeq) override {}
  void on_log_failed(const Error& error) override { on_done(0, std::unexpected(error)); }

  posix::EventLoop& loop;
  Status outcome;
};

}  // namespace

bool is_due(const EntrySkip& skip, const posix::DataDirectory& directory) {
  return directory.cluster() == skip.cluster || directory.cluster() == cluster_during(skip, directory);
}

Status check_skip(const EntrySkip& skip, node::Node& node) {
  const auto refuse = [](const std::string& why) {
    return fail(ErrorCode::invalid, "--skip-entry: " + why,
                "see docs/operating/disaster-recovery.md#an-entry-that-cannot-be-applied");
  };
  group::Host& host = node.host();
  if (!host.recovery().damage.empty() && !host.recovery().damage_is_repaired) {
    return refuse("this member's log is damaged");
  }
  if (host.has_group(skip.group)) {
    return host.replica(skip.group).applied() < skip.first ? Status() : refuse("this member has applied the entry");
  }
  return std::ranges::count(node.groups_with_records(), skip.group) == 0 ? Status()
                                                                         : refuse("the entry's service is disabled");
}

Status skip_entries(const EntrySkip& skip, posix::DataDirectory& directory, EventLog& events) {
  const auto loop = posix::EventLoop::make();
  QUORATE_TRY(loop);
  const auto files = posix::PosixFiles::open(directory.path(), **loop);
  QUORATE_TRY(files);
  LogWaiter waiter(**loop);
  posix::SystemEntropy entropy;
  wal::Recovery recovery;
  const wal::LogOptions options{.segment_bytes = 8U << 20,  // the disk may be small
                                .recovered_kind = std::to_underlying(consensus::EntryKind::configuration)};
  const auto log = wal::Log::open(**files, **loop, **loop, entropy, "log", options, recovery);
  QUORATE_TRY(log);
  (*log)->set_events(&waiter);

  const std::string path = directory.path() + "/" + file_name_of(skip);
  const posix::Descriptor saved(::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600));
  std::vector<wal::LogOp> noops;
  const auto group = std::ranges::find(recovery.groups, skip.group, &wal::RecoveredGroup::group);
  for (const wal::LogEntry& entry : group == recovery.groups.end() ? std::span<wal::LogEntry>() : group->entries) {
    const LogIndex at = entry.id.index;
    if (at < skip.first || at > skip.last || entry.kind != std::to_underlying(consensus::EntryKind::command)) {
      continue;
    }
    std::vector<wal::LogEntry> read;
    while (!(*log)->cached(skip.group, at, at, SIZE_MAX, read)) {
      (*log)->fetch(skip.group, at, at, 1, Callback<Status>::to<&LogWaiter::on_done>(&waiter));
      (*loop)->run();
      QUORATE_TRY(waiter.outcome);
    }
    const ByteView command = read.front().payload.view();
    if (::write(saved.get(), command.data(), command.size()) != std::ssize(command) || ::fsync(saved.get()) != 0) {
      return fail(ErrorCode::io, "--skip-entry: cannot write '" + path + "'");
    }
    noops.push_back(
        {.kind = wal::LogOp::Kind::put, .entry = {entry.id, std::to_underlying(consensus::EntryKind::noop), {}}});
  }

  QUORATE_TRY(directory.change_cluster(cluster_during(skip, directory)));
  for (const wal::LogOp& noop : noops) {
    (*log)->append(skip.group, WriteSeq(noop.entry.id.index.value()), {noop});
  }
  while ((*log)->durable_frames() < (*log)->added_frames()) {
    (*loop)->run_once(std::chrono::milliseconds(10));
    QUORATE_TRY(waiter.outcome);
  }
  QUORATE_TRY(directory.change_cluster(cluster_after(skip)));
  events.warn("--skip-entry: the writes of the skipped entries are lost",
              {{"entries", std::to_string(noops.size())},
               {"saved_in", path},
               {"next", "start all other members with the same flag, and then remove it"}});
  return {};
}

}  // namespace quorate::server
