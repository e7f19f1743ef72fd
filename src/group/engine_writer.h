#pragma once
// Writes the applied state of the node's replicas to the record store (the storage engine), and flushes it. Clients do
// not wait for this.
//
// Order of durability: log durable >= engine written >= engine durable >= log discarded.
// Invariants:
// 1. A replica's records are written only up to the durable index of its log.
// 2. Its log is discarded only up to what a completed flush contains.
// 3. A replica without anything to write, flush or discard costs nothing. An idle range that keeps log entries for a
//    disconnected member also costs nothing, because the writer stops polling it until unpark().
// Owned by the host, on the node's loop. The first failure is reported, and ends all work.

#include <cstdint>
#include <map>
#include <vector>

#include "base/callback.h"
#include "base/histogram.h"
#include "base/result.h"
#include "base/trace.h"
#include "env/clock.h"
#include "env/loop.h"
#include "env/record_store.h"
#include "env/timer.h"
#include "wal/log.h"

namespace quorate::group {

/// The interface through which EngineWriter collects a replica's records for the storage engine.
class EngineClient {
 public:
  virtual ~EngineClient() = default;
  [[nodiscard]] virtual LogIndex applied() const = 0;
  /// The index that collect() can reach if no further entries are applied.
  [[nodiscard]] virtual LogIndex collectable() const { return applied(); }
  /// The number of applied writes, not counting the first write of each log entry; see
  /// StateMachine::additional_writes().
  [[nodiscard]] virtual std::uint64_t additional_writes() const = 0;
  /// The last index whose records may be written now: applied, and durable in the log.
  [[nodiscard]] virtual LogIndex writable() const = 0;
  /// Moves the records up to `limit` to `batch`, but no more than one loop iteration can write. Returns the last index
  /// whose records were moved.
  [[nodiscard]] virtual LogIndex collect(LogIndex limit, env::RecordBatch& batch) = 0;
  /// Called when the engine has received all records up to `write_progress.written`.
  virtual void on_written() = 0;
  /// Called when the engine has durably stored everything up to `durable`, so that the log may be discarded up to that
  /// index. Returns true if nothing is left to discard.
  [[nodiscard]] virtual bool discard(LogIndex durable) = 0;

  /// How far the EngineWriter has written and flushed this client's records.
  struct WriteProgress {
    LogIndex written;
    LogIndex flushing;  ///< the value of `written` when the running flush began
    LogIndex durable;
    std::uint64_t additional_writes = 0;  ///< the value of additional_writes() after the last collect()
    bool waits_write = false;             ///< the client is queued to write records
    bool waits_flush = false;             ///< the client is queued to flush records or to discard its log
    bool may_park = false;
    /// The client's key in the map EngineWriter::parked_; 0 if it is not parked. A parked client is not polled until
    /// unpark() is called.
    std::uint64_t parked_as = 0;
  } write_progress;
};

struct EngineWriterConfig {
  /// The interval between writes to the record store. It grows while many entries keep changing the same few records.
  Duration write_interval = std::chrono::milliseconds(10);
  Duration flush_interval = std::chrono::milliseconds(5000);
  /// Flush early when the log has grown by this much since the last flush.
  std::uint64_t flush_after_log_bytes = 256U << 20;
  /// Also flush early after this many entries or writes. Each of them, however small, takes memory in the log and in
  /// the engine until the flush.
  std::uint64_t flush_after_entries = 65'536;
  /// Minimum interval between two flushes started by flush_soon(). Each flush creates a file in the engine.
  Duration shared_flush_interval = std::chrono::milliseconds(200);
};

class EngineWriter {
 public:
  EngineWriter(EngineWriterConfig config, env::Clock& clock, env::Loop& loop, env::RecordStore& records,
               const wal::Log& log, TraceSink& traces, Callback<const Error&> failed);

  /// Registers a replica (`client`) whose records up to log index `recovered` are in the storage engine. Call this
  /// before any other method for that replica. With `may_park`, the writer parks (stops polling) a replica that cannot
  /// discard its log yet; the replica must call unpark() whenever it may be able to discard more.
  void add(EngineClient& client, LogIndex recovered, bool may_park = false);
  /// Unregisters the client. Must not be called from a method of that client.
  void remove(EngineClient& client);
  /// Called when the client has applied entries. Their records go into the next batch for the engine.
  void on_applied(EngineClient& client);
  void unpark(EngineClient& client);
  /// Like env::RecordStore::flush(), but one flush serves many callers, in the order of their calls. When `done` is
  /// called, each client's WriteProgress is up to date. `done` is not called after a failure or stop().
  void flush_soon(Callback<Status> done);
  /// Soon asks all clients that still keep entries to discard them, including the parked ones.
  void discard_soon();
  void stop();
  /// The bytes that the log has written since the last completed flush began. The engine will store about as much.
  [[nodiscard]] std::uint64_t unflushed_log_bytes() const { return log_.stats().bytes_written - log_bytes_flushed_; }
  /// The latencies of the engine's flushes.
  [[nodiscard]] const Histogram& flush_times() const { return flush_times_; }

 private:
  void on_write_due(std::uint64_t);
  void on_flush_due(std::uint64_t);
  void on_records_flushed(std::uint64_t, Status flushed);
  void on_flushed(std::uint64_t, Status flushed);
  void write();
  void start_flush();
  void wait_flush(EngineClient& client);
  void arm_write(Duration after);
  void arm_flush();
  void arm_shared_flush();
  void discard_logs();
  void fail(const Error& reason);

  EngineWriterConfig config_;
  env::Clock& clock_;
  env::RecordStore& records_;
  const wal::Log& log_;
  TraceSink& traces_;
  Callback<const Error&> failed_;
  std::vector<EngineClient*> to_write_;
  std::vector<EngineClient*> to_flush_;
  std::vector<EngineClient*> round_;  ///< scratch space, reused to avoid allocations
  /// Clients that are not polled because they cannot discard their log yet, longest waiting first.
  std::map<std::uint64_t, EngineClient*> parked_;
  std::uint64_t last_parked_ = 0;
  std::vector<Callback<Status>> await_next_flush_;
  std::vector<Callback<Status>> await_this_flush_;
  Duration write_interval_;  ///< delay before the next batch
  env::Timer write_timer_;
  env::Timer flush_timer_;
  bool flush_runs_ = false;
  Instant flush_began_;
  Histogram flush_times_{kLatencyBounds};
  bool stopped_ = false;
  std::uint64_t log_bytes_at_flush_ = 0;
  std::uint64_t log_bytes_flushed_ = 0;  ///< the value of `log_bytes_at_flush_` when a flush last completed
  std::uint64_t entries_since_flush_ = 0;
};

}  // namespace quorate::group
