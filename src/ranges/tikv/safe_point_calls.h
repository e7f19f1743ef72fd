#pragma once
// PD's calls for garbage collection: the GC safe point, the transaction safe point, service safe points and GC
// barriers.
//
// A GC barrier is the newer name of a service safe point, so both calls work on the same entries. Global barriers are
// entries whose names have a prefix. Older clients read and write the transaction safe point as a key of PD's etcd.
// Owned by the Api, on the loop.

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <string_view>

#include "net/rpc/server.h"
#include "ranges/tikv/api_context.h"
#include "ranges/tikv/task_grant.h"

namespace quorate::ranges::tikv {

enum class SafePointCall : std::uint8_t {
  get_gc_safe_point,
  update_gc_safe_point,
  update_service_safe_point,
  get_gc_state,
  get_all_gc_states,
  advance_txn_safe_point,
  advance_gc_safe_point,
  set_barrier,
  delete_barrier,
  set_global_barrier,
  delete_global_barrier,
  get_key,  ///< etcd's KV.Range
  put_key,  ///< etcd's KV.Put
};

inline constexpr std::string_view kSafePointKey = "/tidb/store/gcworker/saved_safe_point";
/// True for etcd's RangeRequest or PutRequest of only kSafePointKey.
[[nodiscard]] bool is_for_safe_point_key(SafePointCall kind, ByteView message);

class SafePointCalls {
 public:
  explicit SafePointCalls(Context& context) : context_(context) {}
  ~SafePointCalls();
  SafePointCalls(const SafePointCalls&) = delete;
  SafePointCalls& operator=(const SafePointCalls&) = delete;

  /// Serves the call, and completes it either immediately or asynchronously. A call for etcd must be for kSafePointKey.
  void serve(SafePointCall kind, rpc::Call& call, ByteView message);

 private:
  /// The fields of a request.
  struct Update {
    SafePointCall kind = SafePointCall::get_gc_state;
    ByteView scope{};  ///< valid only during serve()
    std::string name{};
    mvcc::Timestamp at = 0;
    std::int64_t ttl_s = 0;
  };
  struct Waiting final : rpc::CallOwner {
    void begin(std::uint64_t);
    void on_updated(std::uint64_t, const Result<mvcc::Timestamp>& result);
    void on_call_gone(rpc::Call& /*call*/) override { end(); }
    /// Destroys this object.
    void end();

    SafePointCalls* calls = nullptr;
    std::list<Waiting>::iterator self;
    rpc::Call* call = nullptr;
    Update update;
    std::string before;  ///< the response's field that describes the state before the update
    TaskGrant grant;
    Ticket ticket = 0;
  };

  [[nodiscard]] static Update decode(SafePointCall kind, ByteView message);
  /// The text of PD's error for an invalid update; empty if it is valid.
  [[nodiscard]] std::string check(const Update& update) const;
  /// The response to a call that changes nothing, without its header; nullopt for other calls.
  [[nodiscard]] std::optional<std::string> read(SafePointCall kind, ByteView message) const;
  void keep(rpc::Call& call, Update update);
  [[nodiscard]] std::string state_before(const Update& update) const;
  [[nodiscard]] std::string respond(const Waiting& waiting, mvcc::Timestamp result) const;

  Context& context_;
  std::list<Waiting> waiting_;
};

}  // namespace quorate::ranges::tikv
