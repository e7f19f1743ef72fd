#include "library/service/backups.h"

#include <string>
#include <utility>

#include "library/state/group_number.h"

namespace quorate::library {
namespace {

constexpr std::size_t kBlocksPerBackupPage = 4;

/// Returns true after the last page.
Result<bool> copy_page(SnapshotReader& reader, SnapshotSink& sink, std::size_t bytes) {
  QUORATE_TRY(reader.open());
  const Result<env::RecordPage> page = reader.read_page(bytes);
  QUORATE_TRY(page);
  QUORATE_TRY(sink.write(*page));
  return page->is_last;
}

}  // namespace

Backups::Backups(const service::GroupContext& context, GroupFiles& files, Workers& workers, StateSource& source,
                 std::function<env::Headroom()> headroom)
    : group_(context.group),
      clock_(context.clock),
      files_(files),
      workers_(workers),
      source_(source),
      headroom_(std::move(headroom)),
      pause_(context.loop, Callback<>::to<&Backups::write_page>(this)) {}

std::uint64_t Backups::add(std::unique_ptr<SnapshotSink> sink, Done<std::uint64_t> done) {
  backups_.emplace(++last_number_, Backup{std::move(sink), std::move(done)});
  return last_number_;
}

void Backups::begin(std::uint64_t number) {
  if (backups_.contains(number)) {
    begun_.push_back(number);
    if (begun_.size() == 1) {
      save_for_first();
    }
  }
}

void Backups::save_for_first() {
  source_.save_soon([this, number = begun_.front()](const std::shared_ptr<const SavedState>& state) {
    if (state == nullptr) {
      finish(number, v1::Error{v1::ErrorCode::stopped,
                               "cannot copy the state: " + group_text(group_) + " has stopped on this member"});
    } else if (const auto found = backups_.find(number); found != backups_.end()) {
      found->second.reader = std::make_shared<SnapshotReader>(files_, state);
      found->second.command_index = state->command_index;
      write_page(0);
    }
  });
}

void Backups::write_page(std::uint64_t /*unused*/) {
  const std::uint64_t number = begun_.front();
  const Backup& backup = backups_.at(number);
  workers_.post(Worker::saving, [this, number, reader = backup.reader, sink = backup.sink, began = clock_.now()] {
    Result<bool> is_last = copy_page(*reader, *sink, page_bytes());
    workers_.post(Worker::loop,
                  [this, number, is_last = std::move(is_last), began] { on_page_written(number, is_last, began); });
  });
}

std::size_t Backups::page_bytes() const { return kBlocksPerBackupPage * files_.config().block_bytes; }

/// The measured free space lags behind the writes, so only the first check counts the bytes that are yet to come.
Status Backups::check_space(Backup& backup) const {
  if (!backup.sink->uses_data_disk()) {
    return {};
  }
  source_.note_written(page_bytes());
  const std::uint64_t more_bytes = backup.written_bytes == 0 ? backup.reader->size_bytes() : 0;
  const std::uint64_t missing = source_.missing_disk_bytes(backup.written_bytes, more_bytes);
  backup.written_bytes += page_bytes();
  if (missing == 0) {
    return {};
  }
  return fail(ErrorCode::no_space, "the disk of the data directory lacks " + std::to_string(missing) +
                                       " bytes for it beside its reserve; free that space, or use another disk");
}

void Backups::on_page_written(std::uint64_t number, const Result<bool>& is_last, Instant began) {
  const auto found = backups_.find(number);
  if (found == backups_.end()) {
    return;
  }
  Backup& backup = found->second;
  if (is_last && *is_last) {
    finish(number, backup.command_index);
  } else if (const Status goes_on = is_last ? check_space(backup) : std::unexpected(is_last.error()); goes_on) {
    const Instant now = clock_.now();
    pause_.arm(now + env::pause_after(now - began, env::share_of(env::BackgroundWork::scan, headroom_())));
  } else {
    workers_.post(Worker::saving, [this, number, sink = backup.sink, reason = goes_on.error().text] {
      sink->abandon();
      workers_.post(Worker::loop, [this, number, reason] {
        finish(number, v1::Error{v1::ErrorCode::io, "cannot copy the state: " + reason});
      });
    });
  }
}

void Backups::finish(std::uint64_t number, v1::Result<std::uint64_t> result) {
  auto backup = backups_.extract(number);
  if (backup.empty()) {
    return;
  }
  if (!begun_.empty() && begun_.front() == number) {
    begun_.pop_front();
    if (!begun_.empty()) {
      save_for_first();
    }
  }
  backup.mapped().done(std::move(result));
}

void Backups::shut_down(const v1::Error& reason) {
  pause_.cancel();
  begun_.clear();
  for (auto& [number, backup] : std::exchange(backups_, {})) {
    if (backup.reader != nullptr) {
      workers_.post(Worker::saving, [sink = backup.sink] { sink->abandon(); });
    }
    backup.done(reason);
  }
}

}  // namespace quorate::library
