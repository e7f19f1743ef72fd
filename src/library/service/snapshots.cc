#include "library/service/snapshots.h"

#include <limits>
#include <string>
#include <tuple>

#include "library/state/group_number.h"
#include "library/state/real_files.h"

namespace quorate::library {
namespace {

/// With more unwritten bytes than this, the receiver requests no further chunks. One window of chunks may still arrive.
constexpr std::size_t kMaxUnwrittenBytes = 4U << 20;
/// An unused copy of an on-disk state machine is kept for at most this many election timeouts, so a failed transfer can
/// restart with it.
constexpr int kCopyElectionTimeouts = 10;

}  // namespace

Snapshots::Snapshots(const service::GroupContext& context, GroupFiles& files, Workers& workers, StateSource& source)
    : group_(context.group),
      clock_(context.clock),
      records_(context.records),
      copy_lifetime_(kCopyElectionTimeouts * context.config.election_timeout),
      files_(files),
      workers_(workers),
      source_(source),
      copy_timer_(context.loop, Callback<>::to<&Snapshots::on_copy_timer>(this)) {}

// ---- sending ------------------------------------------------------------------------------------------------

class Snapshots::Outgoing final : public group::SnapshotFile {
 public:
  Outgoing(Snapshots& all, const std::shared_ptr<const SavedState>& state)
      : all_(all), index_(state->name.index), reader_(std::make_shared<SnapshotReader>(all.files_, state)) {}

  [[nodiscard]] SnapshotReader& reader() { return *reader_; }
  [[nodiscard]] LogIndex index() const override { return index_; }

  void read_page(std::size_t max_bytes, Callback<Result<env::RecordPage>> done) override {
    all_.workers_.post(Worker::transfer, [&all = all_, reader = reader_, max_bytes, done] {
      all.workers_.post(Worker::loop, [&all, page = reader->read_page(max_bytes), done]() mutable {
        all.is_last_unreadable_ |= !page;
        if (all.owner_ != nullptr) {
          done(std::move(page));
        }
      });
    });
  }

 private:
  Snapshots& all_;
  const LogIndex index_;
  const std::shared_ptr<SnapshotReader> reader_;  ///< used on the transfer worker
};

void Snapshots::open(LogIndex min_index, Callback<std::shared_ptr<group::SnapshotFile>> opened) {
  auto last = std::make_shared<const SavedState>(source_.last_saved());
  if (last->is_on_disk) {
    last = copies_.empty() ? nullptr : copies_.back();
  } else if (source_.is_last_saved_old()) {
    last = nullptr;
  }
  const bool is_usable = last != nullptr && !is_last_unreadable_ && !last->name.index.is_none();
  if (is_usable && last->name.index >= min_index) {
    open_state(std::move(last), opened);
  } else {
    source_.save_soon(
        [this, opened](std::shared_ptr<const SavedState> state) { open_state(std::move(state), opened); });
  }
}

void Snapshots::open_state(std::shared_ptr<const SavedState> state,
                           Callback<std::shared_ptr<group::SnapshotFile>> opened) {
  workers_.post(Worker::transfer, [this, state = std::move(state), opened] {
    auto file = state == nullptr ? nullptr : std::make_shared<Outgoing>(*this, state);
    const bool has_failed = file != nullptr && !file->reader().open();
    workers_.post(Worker::loop, [this, file = has_failed ? nullptr : std::move(file), has_failed, opened] {
      is_last_unreadable_ |= has_failed;
      if (owner_ != nullptr) {
        opened(file);
      }
    });
  });
}

void Snapshots::on_saved(std::shared_ptr<const SavedState> state) {
  is_last_unreadable_ &= state->is_on_disk && state->copy.empty();
  if (!state->copy.empty()) {
    copies_.push_back(std::move(state));
  }
  if (!copies_.empty()) {
    copy_timer_.arm_no_later_than(clock_.now() + copy_lifetime_);
  }
}

/// Deletes the copies of an on-disk state machine that no reader uses. Checking use_count() is safe, because only the
/// loop's thread creates new references.
void Snapshots::on_copy_timer(std::uint64_t) {
  std::erase_if(copies_, [this](const std::shared_ptr<const SavedState>& state) {
    if (state.use_count() > 1) {
      return false;
    }
    workers_.post(Worker::saving, [copy = state->copy] { std::ignore = remove_real(copy); });
    return true;
  });
  if (!copies_.empty()) {
    copy_timer_.arm(clock_.now() + copy_lifetime_);
  }
}

// ---- backups ------------------------------------------------------------------------------------------------

std::uint64_t Snapshots::add_backup(Done<std::uint64_t> done) {
  backups_.emplace(++last_backup_, std::move(done));
  return last_backup_;
}

void Snapshots::begin_backup(std::uint64_t number, std::function<Status(SnapshotReader&, const GroupFiles&)> write) {
  source_.save_soon([this, number, write = std::move(write)](std::shared_ptr<const SavedState> state) {
    if (state == nullptr) {
      finish_backup(number, v1::Error{v1::ErrorCode::stopped,
                                      "cannot copy the state: " + group_text(group_) + " has stopped on this member"});
      return;
    }
    workers_.post(Worker::saving, [this, number, write, state = std::move(state)] {
      SnapshotReader reader(files_, state);
      const Status opened = reader.open();
      const Status written = opened ? write(reader, files_) : opened;
      workers_.post(Worker::loop, [this, number, written, index = state->command_index] {
        finish_backup(number, written ? v1::Result<std::uint64_t>(index)
                                      : v1::Error{v1::ErrorCode::io, "cannot copy the state: " + written.error().text});
      });
    });
  });
}

void Snapshots::finish_backup(std::uint64_t number, v1::Result<std::uint64_t> result) {
  if (auto backup = backups_.extract(number); !backup.empty()) {
    backup.mapped()(std::move(result));
  }
}

void Snapshots::shut_down(const v1::Error& reason) {
  while (!backups_.empty()) {
    finish_backup(backups_.begin()->first, reason);
  }
}

// ---- receiving ----------------------------------------------------------------------------------------------

struct Snapshots::Incoming {
  Incoming(GroupFiles& files, Generation the_generation) : generation(the_generation), writer(files, the_generation) {}

  const Generation generation;
  // Accessed only on the loop.
  Status known_status;
  Manifest manifest;
  // Used on the transfer worker's thread.
  SnapshotWriter writer;
  Status status;
};

void Snapshots::begin_receiving(Generation generation) {
  abandon_receiving();
  may_have_stale_snapshots_ = false;
  incoming_ = std::make_shared<Incoming>(files_, generation);
}

Status Snapshots::receive(ByteView key, ByteView value) {
  unwritten_bytes_ += key.size() + value.size();
  workers_.post(Worker::transfer, [this, incoming = incoming_, key = std::string(key), value = std::string(value)] {
    if (incoming->status) {
      incoming->status = incoming->writer.write(key, value);
    }
    workers_.post(Worker::loop, [this, incoming, status = incoming->status, bytes = key.size() + value.size()] {
      incoming->known_status = status;
      const bool was_behind = is_receiving_behind();
      unwritten_bytes_ -= bytes;
      if (was_behind && !is_receiving_behind() && owner_ != nullptr) {
        owner_->on_restore_caught_up();
      }
    });
  });
  return incoming_->known_status;
}

bool Snapshots::is_receiving_behind() const { return unwritten_bytes_ > kMaxUnwrittenBytes; }

void Snapshots::settle_receiving(LogIndex index, Callback<Status> done) {
  workers_.post(Worker::transfer, [this, incoming = incoming_, index, done] {
    const Status status = incoming->status ? incoming->writer.finish(index) : incoming->status;
    const Manifest manifest{.index = index, .is_on_disk = incoming->writer.is_on_disk()};
    workers_.post(Worker::loop, [this, incoming, status, manifest, done] {
      if (incoming == incoming_ && owner_ != nullptr) {
        incoming->manifest = manifest;
        done(status ? write_manifest(records_, {group_, incoming->generation}, manifest) : status);
      }
    });
  });
}

void Snapshots::abandon_receiving() {
  if (incoming_ != nullptr) {
    workers_.post(Worker::transfer, [this, incoming = std::exchange(incoming_, nullptr)] {
      std::ignore = files_.remove_generations(incoming->generation, incoming->generation);
    });
  }
}

std::pair<Generation, Manifest> Snapshots::take_received() {
  const std::shared_ptr<Incoming> received = std::exchange(incoming_, nullptr);
  return {received->generation, received->manifest};
}

/// Deletes the generations after `present`. The same worker writes received snapshots, so the two cannot overlap.
void Snapshots::remove_stale_snapshots(Generation present) {
  if (std::exchange(may_have_stale_snapshots_, false)) {
    workers_.post(Worker::transfer, [this, present] {
      std::ignore = files_.remove_generations(present.next(), Generation(std::numeric_limits<std::uint64_t>::max()));
    });
  }
}

}  // namespace quorate::library
