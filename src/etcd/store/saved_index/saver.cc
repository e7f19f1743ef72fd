#include "etcd/store/saved_index/saver.h"

#include <algorithm>
#include <string>

namespace quorate::etcd::store {

void IndexSaver::restart(const LoadedState& loaded) {
  if (writer_) {
    writer_->abandon();
  }
  saved_ = loaded.saved_index;
  added_bytes_at_save_ = saved_ ? std::optional<std::uint64_t>(0) : std::nullopt;
  saved_added_bytes_ = 0;
  has_saved_since_start_ = false;
  stats_.saved_index_revision = saved_ ? saved_->revision : 0;
}

bool IndexSaver::is_due() const {
  if (saved_ && !mvcc_.unindexed().empty()) {
    return true;  // the file must go, because a start would load the deleted keys in addition to newer ones
  }
  if (options_.files == nullptr || (saved_ ? mvcc_.revision() == saved_->revision : !may_save())) {
    return false;
  }
  return !added_bytes_at_save_ || mvcc_.added_bytes() - *added_bytes_at_save_ >= bytes_between_saves();
}

double IndexSaver::urgency() const {
  constexpr double kMissedSavesForFullSpeed = 2;
  if (!is_saving()) {
    return 0;
  }
  const auto unsaved_bytes = static_cast<double>(mvcc_.added_bytes() - saved_added_bytes_);
  return (unsaved_bytes / static_cast<double>(bytes_between_saves()) - 1) / kMissedSavesForFullSpeed;
}

/// The rows of later runs load more slowly than those of the first, and compacted ones are loaded in vain.
bool IndexSaver::needs_rewrite() const {
  const std::uint64_t appended_rows = saved_->rows - saved_->first_run_rows;
  return 100 * appended_rows >= options_.max_appended_percent * saved_->first_run_rows || is_mostly_compacted();
}

void IndexSaver::try_to_begin(LogIndex index, bool is_compacting) {
  const bool has_nothing_to_append_to = is_compacting && !saved_;
  if (writer_ || is_head_new_ || running_flushes_ > 0 || has_nothing_to_append_to) {
    return;
  }
  added_bytes_at_save_ = mvcc_.added_bytes();
  if (!may_save()) {
    set_head(std::nullopt, index);
    return;
  }
  IndexHead head;
  if (saved_ && (is_compacting || !has_saved_since_start_ || !needs_rewrite())) {
    head = *saved_;
  } else {
    head.file = saved_ && saved_->file == 0 ? 1 : 0;
    remove_file(head.file);
  }
  writer_.emplace(mvcc_.index(), *options_.files, index_file_name(group_, head.file), head, mvcc_.revision(),
                  options_.page_rows);
}

bool IndexSaver::end_if_done(LogIndex index) {
  if (!writer_ || !writer_->is_done()) {
    return false;
  }
  if (!writer_->status() && options_.on_failed_save) {
    options_.on_failed_save(writer_->status().error());
  }
  std::optional<IndexHead> head = writer_->head();
  if (head && !writer_->is_first_run()) {
    head->removed = saved_->removed;  // a compaction may have ended meanwhile
  }
  set_head(head, index);
  saved_added_bytes_ = added_bytes_at_save_.value_or(mvcc_.added_bytes());
  has_saved_since_start_ = true;
  writer_.reset();
  return true;
}

/// Deletes an index file. It is unlinked while open, so that the slow freeing of its space happens on close, which does
/// not block the loop. Errors are ignored here: if the file cannot be removed, the next save to it fails.
void IndexSaver::remove_file(std::uint8_t file) {
  const std::string name = index_file_name(group_, file);
  const auto opened = options_.files->open(name, env::OpenMode::existing);
  static_cast<void>(options_.files->remove(name));
}

/// Records in the IndexHead, which describes the saved index, how far the compactor has removed records. The IndexHead
/// still refers to the same index file, so no flush is needed.
void IndexSaver::on_removed(std::int64_t revision, LogIndex index) {
  if (saved_ && revision > saved_->removed) {
    saved_->removed = revision;
    write_buffer_.set_index_head(index, encode_index_head(saved_));
    if (is_mostly_compacted()) {
      added_bytes_at_save_.reset();  // a start would load the compacted keys, so the next write makes a save due
    }
  } else if (!saved_ && options_.files != nullptr) {
    added_bytes_at_save_.reset();  // makes a new save due, in case the last one failed
    remove_file(0);                // a snapshot or an older program may have left files behind
    remove_file(1);
  }
}

/// Stores `head`, which identifies the saved index, in the store's meta record. nullopt means that there is no saved
/// index, so both index files are removed too.
void IndexSaver::set_head(const std::optional<IndexHead>& head, LogIndex index) {
  write_buffer_.set_index_head(index, encode_index_head(head));
  if (!head) {
    remove_file(0);
    remove_file(1);
  }
  const bool is_same_file = head && saved_ && head->file == saved_->file;
  is_head_new_ = !is_same_file;
  saved_ = head;
  stats_.saved_index_revision = head ? head->revision : 0;
}

/// Writes the buffered changes to the engine, and starts a flush once the record that points to a new index file (the
/// index head) is written. A change stays buffered if its log entry has not been passed to the engine yet; the runtime
/// later writes and flushes both together.
void IndexSaver::write() {
  // A busy loop has few iterations, so shorter pauses alone would not speed a save up.
  constexpr double kMaxExtraSteps = 15;
  const auto extra_steps = static_cast<int>(kMaxExtraSteps * std::clamp(urgency(), 0.0, 1.0));
  for (int step = 0; writer_ && step <= extra_steps; ++step) {
    writer_->step();
  }
  write_buffer_.write_late_changes();
  if (is_head_new_ && write_buffer_.written_index_head() == encode_index_head(saved_)) {
    is_head_new_ = false;
    ++running_flushes_;
    records_.flush(Callback<Status>::to<&IndexSaver::on_flushed>(this));
  }
}

}  // namespace quorate::etcd::store
