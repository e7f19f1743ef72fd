#pragma once
// One change, as watchers receive it. It is encoded at most once with prev_kv and once without, however many watchers
// receive it.
//
// Invariant: the bytes are those of mvccpb.Event. A delete event has only its key and revision.
// A value type of the watchers, on the loop.

#include "base/bytes.h"
#include "base/callback.h"
#include "etcd/store/store.h"

namespace quorate::etcd {

class SharedEvent {
 public:
  explicit SharedEvent(store::Event event) : event_(std::move(event)) {}

  [[nodiscard]] const store::Event& event() const { return event_; }
  [[nodiscard]] std::size_t bytes() const { return event_.key.size() + event_.value.size(); }
  /// The size of the previous version that fetch_previous() has yet to load.
  [[nodiscard]] std::size_t unfetched_bytes() const { return is_fetched_ ? 0 : event_.previous_bytes; }
  /// The size of with_previous() or plain(), without fetching or encoding anything.
  [[nodiscard]] std::size_t encoded_size(bool prev_kv) const;

  /// Returns the encoded event without prev_kv.
  [[nodiscard]] const Buffer& plain();
  /// Fetches the previous version, once. False if it is still being fetched; call again after `ready`.
  /// `compacted` is as in Store::record_at().
  [[nodiscard]] bool fetch_previous(store::Store& store, std::int64_t compacted, Callback<> ready);
  /// Returns the encoded event with prev_kv, if there is a previous version. Call only after fetch_previous() returned
  /// true.
  [[nodiscard]] const Buffer& with_previous();

 private:
  store::Event event_;
  bool is_fetched_ = false;
  Buffer plain_;
  Buffer with_previous_;  ///< empty if there is no previous version
};

}  // namespace quorate::etcd
