#pragma once
// The commands that a client sends to one range: their names, their field numbers in BatchCommands, and their decoded
// form.
//
// Plain value types.

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>
#include <variant>

#include "base/time.h"
#include "ranges/store/request.h"

namespace quorate::ranges::tikv {

enum class RawCommand : std::uint8_t {
  get,
  batch_get,
  put,
  batch_put,
  erase,
  batch_erase,
  scan,
  erase_range,
  get_ttl,
  compare_and_swap,
  checksum,
};

enum class TxnCommand : std::uint8_t {
  get,
  batch_get,
  scan,
  prewrite,
  commit,
  rollback,
  cleanup,
  check_status,
  check_secondaries,
  heartbeat,
  resolve,
  scan_locks,
  erase_range,
  lock_keys,
  unlock,
};

/// A row of kCommands.
struct Command {
  std::variant<RawCommand, TxnCommand> kind;
  std::string_view name;          ///< the name of its unary call
  std::uint32_t batch_field = 0;  ///< field number in BatchCommands; 0 if the command cannot be batched

  [[nodiscard]] constexpr KeySpaceKind key_space() const {
    return std::holds_alternative<RawCommand>(kind) ? KeySpaceKind::raw : KeySpaceKind::transactional;
  }
};

inline constexpr Command kCommands[] = {
    {RawCommand::get, "RawGet", 13},
    {RawCommand::batch_get, "RawBatchGet", 14},
    {RawCommand::put, "RawPut", 15},
    {RawCommand::batch_put, "RawBatchPut", 16},
    {RawCommand::erase, "RawDelete", 17},
    {RawCommand::batch_erase, "RawBatchDelete", 18},
    {RawCommand::scan, "RawScan", 19},
    {RawCommand::erase_range, "RawDeleteRange", 20},
    {RawCommand::get_ttl, "RawGetKeyTTL"},
    {RawCommand::compare_and_swap, "RawCompareAndSwap"},
    {RawCommand::checksum, "RawChecksum"},
    {TxnCommand::get, "KvGet", 1},
    {TxnCommand::scan, "KvScan", 2},
    {TxnCommand::prewrite, "KvPrewrite", 3},
    {TxnCommand::commit, "KvCommit", 4},
    {TxnCommand::cleanup, "KvCleanup", 6},
    {TxnCommand::batch_get, "KvBatchGet", 7},
    {TxnCommand::rollback, "KvBatchRollback", 8},
    {TxnCommand::scan_locks, "KvScanLock", 9},
    {TxnCommand::resolve, "KvResolveLock", 10},
    {TxnCommand::erase_range, "KvDeleteRange", 12},
    {TxnCommand::lock_keys, "KvPessimisticLock", 23},
    {TxnCommand::unlock, "KVPessimisticRollback", 24},
    {TxnCommand::check_status, "KvCheckTxnStatus", 25},
    {TxnCommand::heartbeat, "KvTxnHeartBeat", 26},
    {TxnCommand::check_secondaries, "KvCheckSecondaryLocks", 33},
};
inline constexpr std::size_t kCommandCount = std::size(kCommands);
[[nodiscard]] constexpr std::size_t index_of(const Command& command) {
  return static_cast<std::size_t>(&command - kCommands);
}

/// The properties of a transactional request that affect its response.
struct ResponseOptions {
  bool can_commit = false;       ///< the command may be the commit point of its transaction
  bool is_one_phase = false;     ///< the command is a prewrite that requests a one-phase commit
  bool has_assertions = false;   ///< the command is a prewrite whose client wants its assertions checked
  bool needs_commit_ts = false;  ///< the command is a get that requests the commit timestamps of its values
};

struct DecodedCommand {
  Request request{};
  NodeId store{};             ///< the node that the client addressed; none if unspecified
  ClusterId cluster{};        ///< the cluster that the client addressed; none if unspecified
  std::size_t keys = 0;       ///< total number of entries in the request's repeated fields
  Duration lock_wait{};       ///< how long a pessimistic lock request may wait for another transaction's lock
  bool does_nothing = false;  ///< the command is a no-op, and succeeds without being sent to a range
  ResponseOptions response{};
};

/// The error text for a client that connected to the port of the other key space.
[[nodiscard]] constexpr std::string_view wrong_port_text(KeySpaceKind of_port) {
  return of_port == KeySpaceKind::raw
             ? "quorate: this port is for RawKV clients; transactions have the port of --tikv-txn-listen"
             : "quorate: this port is for transactions; RawKV clients have the port of --tikv-raw-listen";
}
inline constexpr std::string_view kNoApiV2 = "quorate: API v2 and key spaces are not implemented; use API v1";
inline constexpr std::string_view kNoGcCommand =
    "quorate: KvGC is not implemented; the server removes old versions after PD's UpdateGCSafePoint";
inline constexpr std::string_view kNoPipelining = "quorate: pipelined transactions are not implemented";
inline constexpr std::string_view kMalformed = "quorate: the request is malformed";

}  // namespace quorate::ranges::tikv
