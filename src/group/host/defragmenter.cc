#include "group/host/defragmenter.h"

#include <utility>

namespace quorate::group {

void Defragmenter::start(Done done) {
  records_.defragment([this, alive = std::weak_ptr(alive_), done = std::move(done)](const Status& status) {
    if (alive.expired()) {
      return;
    }
    if (!status || !may_purge_()) {
      done(status);
      return;
    }
    waiting_.push_back(done);
    begin_purge();
  });
}

/// The replicas discard their entries after a flush of the engine.
void Defragmenter::begin_purge() {
  if (!purging_.empty() || waiting_.empty()) {
    return;
  }
  purging_.swap(waiting_);
  engine_.discard_soon();
  engine_.flush_soon(Callback<Status>::to<&Defragmenter::on_flushed>(this));
}

void Defragmenter::on_flushed(std::uint64_t, Status /*flushed*/) {
  log_.purge(Callback<Status>::to<&Defragmenter::on_purged>(this));
}

void Defragmenter::on_purged(std::uint64_t, Status purged) {
  const Status status = purged ? purged : std::unexpected(purged.error().with_context("cannot purge the log"));
  for (const Done& done : std::exchange(purging_, {})) {
    done(status);
  }
  begin_purge();
}

}  // namespace quorate::group
