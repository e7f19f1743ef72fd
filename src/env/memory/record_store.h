#pragma once
// The record store of the simulator and of tests: a RecordStore over MemoryRecords, for one incarnation of a node.
//
// Invariants: those of env/record_store.h; flushes complete in order. The owner of the MemoryRecords chooses what
// survives a crash (crash()). The MemoryStoreBehaviour may change at any time; zeros mean no delays.
// Owned by the simulated node or the test, on the node's loop. Destroyed with the incarnation, without calling any
// callback.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "env/clock.h"
#include "env/entropy.h"
#include "env/loop.h"
#include "env/memory/records.h"
#include "env/record_store.h"
#include "env/timer.h"

namespace quorate::env {

/// Delays and failures of the store.
struct MemoryStoreBehaviour {
  std::uint64_t pending_per_million = 0;  ///< rate of simulated cache misses in lookups and select() calls
  Duration lookup_delay{};                ///< maximum delay until a pending lookup is ready
  Duration flush_delay{};                 ///< longest delay of a flush
  std::uint64_t fail_flushes_per_million = 0;
  bool stalled = false;
  bool accepts_small_writes = false;  ///< even while it is stalled
  Instant reads_hang_until{};
  Instant flushes_hang_until{};
  bool is_saturated = false;
};

struct MemoryStoreCounters {
  std::uint64_t flushes = 0;
};

class MemoryRecordStore final : public RecordStore {
 public:
  MemoryRecordStore(MemoryRecords& records, Loop& loop, Clock& clock, Entropy& entropy)
      : records_(records), loop_(loop), clock_(clock), entropy_(entropy) {}

  [[nodiscard]] Lookup get(ByteView key, Callback<> ready) override;
  [[nodiscard]] Result<std::optional<Buffer>> get_blocking(ByteView key) override;
  [[nodiscard]] std::unique_ptr<RecordCursor> scan(ByteView from, ByteView to) override;
  [[nodiscard]] std::unique_ptr<RecordCursor> select(Selection selection) override;
  void read_page_async(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                       Callback<Result<RecordPage>> done) override;
  [[nodiscard]] Status write(RecordBatch batch) override;
  void flush(Callback<Status> done) override;
  void drain(Callback<> done) override;
  [[nodiscard]] bool stalled() const override { return behaviour.stalled; }
  [[nodiscard]] bool is_saturated() const override { return behaviour.is_saturated; }
  [[nodiscard]] bool accepts_small_writes() const override { return !stalled() || behaviour.accepts_small_writes; }
  [[nodiscard]] std::uint64_t size_bytes() const override { return records_.bytes(); }

  MemoryStoreBehaviour behaviour;
  MemoryStoreCounters counters;

 private:
  struct Fetch {
    std::string key;
    Callback<> ready;
  };
  struct PageRead {
    std::shared_ptr<RecordCursor> cursor;
    std::size_t max_bytes = 0;
    Callback<Result<RecordPage>> done;
  };
  struct Flush {
    std::uint64_t batches = 0;
    Callback<Status> done;
  };
  /// A call that completes when its timer fires.
  template <class Call>
  struct Delayed : Call {
    Delayed(Call call, Loop& loop, Instant due, Callback<> fired) : Call(std::move(call)), timer(loop, fired) {
      timer.arm(due);
    }
    Timer timer;
  };

  struct Drain {
    std::uint64_t last_token = 0;  ///< the drain is done when all store calls up to this token have completed
    Callback<> done;
  };

  void on_fetched(std::uint64_t token);
  void on_page_due(std::uint64_t token);
  void on_flushed(std::uint64_t token);
  void end_drains(std::uint64_t);
  [[nodiscard]] Instant end_of_read();
  [[nodiscard]] bool happens(std::uint64_t per_million) {
    return per_million != 0 && entropy_.between(0, 999'999) < per_million;
  }
  [[nodiscard]] Duration up_to(Duration max) {
    return max.count() == 0 ? max : Duration(entropy_.between(0, static_cast<std::uint64_t>(max.count())));
  }

  MemoryRecords& records_;
  Loop& loop_;
  Clock& clock_;
  Entropy& entropy_;
  std::uint64_t last_token_ = 0;
  std::map<std::uint64_t, Delayed<Fetch>> fetches_;
  std::map<std::uint64_t, Delayed<PageRead>> page_reads_;
  std::map<std::uint64_t, Delayed<Flush>> flushes_;
  std::vector<Drain> drains_;
  Timer drain_timer_{loop_, Callback<>::to<&MemoryRecordStore::end_drains>(this)};
  std::set<std::string, std::less<>> fetched_;  ///< keys whose next lookup completes immediately
};

}  // namespace quorate::env
