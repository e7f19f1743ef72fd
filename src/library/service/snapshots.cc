#include "library/service/snapshots.h"

#include <algorithm>
#include <limits>
#include <string>
#include <tuple>

namespace quorate::library {
namespace {

/// With more unwritten bytes than this, the receiver requests no further chunks. One window of chunks may still arrive.
constexpr std::size_t kMaxUnwrittenBytes = 4U << 20;
/// After a failure, the next snapshot waits for this many election timeouts, or this many times the wasted time.
constexpr int kPauseAfterFailure = 10;

}  // namespace

Snapshots::Snapshots(const service::GroupContext& context, const GroupConfig& config, GroupFiles& files,
                     Workers& workers, StateSource& source, std::function<void(const std::string&)> on_failure)
    : group_(context.group),
      clock_(context.clock),
      records_(context.records),
      election_timeout_(context.config.election_timeout),
      files_(files),
      workers_(workers),
      source_(source),
      on_failure_(std::move(on_failure)),
      views_(context, config, source) {}

// ---- sending ------------------------------------------------------------------------------------------------

class Snapshots::Outgoing final : public group::SnapshotFile {
 public:
  Outgoing(Snapshots& all, const std::shared_ptr<const SavedState>& state)
      : all_(all), index_(state->name.index), reader_(std::make_shared<SnapshotReader>(all.files_, state)) {}

  [[nodiscard]] SnapshotReader& reader() { return *reader_; }
  [[nodiscard]] LogIndex index() const override { return index_; }
  [[nodiscard]] std::uint64_t size_bytes() const override { return reader_->size_bytes(); }

  void read_page(std::size_t max_bytes, Callback<Result<env::RecordPage>> done) override {
    all_.workers_.post(Worker::transfer, [&all = all_, reader = reader_, max_bytes, done] {
      all.workers_.post(Worker::loop, [&all, page = reader->read_page(max_bytes), done]() mutable {
        if (!page) {
          all.on_unreadable(page.error(), Duration());
        }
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
  const Instant now = clock_.now();
  auto last = std::make_shared<const SavedState>(source_.last_saved());
  if (last->is_on_disk) {
    last = views_.find(min_index);
  } else if (source_.is_last_saved_old()) {
    last = nullptr;
  }
  const bool is_usable = last != nullptr && !is_last_unreadable_ && !last->name.index.is_none();
  if (is_usable && last->name.index >= min_index) {
    open_state(std::move(last), now, opened);
  } else if (now < next_attempt_) {
    open_state(nullptr, now, opened);
  } else {
    source_.save_soon(
        [this, now, opened](std::shared_ptr<const SavedState> state) { open_state(std::move(state), now, opened); });
  }
}

void Snapshots::open_state(std::shared_ptr<const SavedState> state, Instant began,
                           Callback<std::shared_ptr<group::SnapshotFile>> opened) {
  if (state != nullptr) {
    views_.keep_for_retry(*state);
  }
  workers_.post(Worker::transfer, [this, state = std::move(state), began, opened] {
    auto file = state == nullptr ? nullptr : std::make_shared<Outgoing>(*this, state);
    const Status is_open = file == nullptr ? Status() : file->reader().open();
    workers_.post(Worker::loop, [this, file = is_open ? std::move(file) : nullptr, is_open, began, opened] {
      if (!is_open) {
        on_unreadable(is_open.error(), clock_.now() - began);
      }
      if (owner_ != nullptr) {
        opened(file);
      }
    });
  });
}

void Snapshots::on_unreadable(const Error& reason, Duration wasted) {
  is_last_unreadable_ = true;
  if (source_.last_saved().is_on_disk) {
    next_attempt_ = clock_.now() + kPauseAfterFailure * std::max(election_timeout_, wasted);
  }
  if (owner_ != nullptr) {
    on_failure_(reason.text);
  }
}

void Snapshots::on_saved(std::shared_ptr<const SavedState> state, bool is_copy) {
  const bool is_readable = !state->is_on_disk || (state->view && *state->view != nullptr);
  is_last_unreadable_ &= !is_readable;
  views_.on_saved(std::move(state), is_copy);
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
