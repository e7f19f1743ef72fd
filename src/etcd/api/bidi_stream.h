#pragma once
// The base class of bidirectional streaming calls, and the list of one method's open streams.
//
// Invariants:
//   1. A new stream's messages are paused until this node's state is recent enough to validate its token.
//   2. If the client requires a leader, the stream ends when the group has had none for some time.
// Owned by the Api, on the loop.

#include <memory>

#include "env/timer.h"
#include "etcd/api/authentication.h"
#include "etcd/api/call_list.h"

namespace quorate::etcd {

[[nodiscard]] inline bool requires_leader(const rpc::Call& call) { return call.metadata("hasleader") == "true"; }
/// True if the group has been without a leader for too long for a call that requires one.
[[nodiscard]] bool has_lost_leader(const ApiContext& api, const rpc::Call& call, const Group& group);

class BidiStreams;

class BidiStream : public rpc::CallOwner {
 public:
  BidiStream(BidiStreams& streams, const Request& request);
  ~BidiStream() override;
  BidiStream(const BidiStream&) = delete;
  BidiStream& operator=(const BidiStream&) = delete;

  /// True if the stream has no pending request.
  [[nodiscard]] virtual bool is_idle() const { return true; }
  /// Adds the stream's watchers, under the keys of at most `samples` of them.
  virtual void add_watches(admission::UsageTables& /*watches*/, std::size_t /*samples*/) const {}
  [[nodiscard]] bool needs_leader() const { return needs_leader_; }
  [[nodiscard]] bool is_without_leader() const { return needs_leader_ && has_lost_leader(api_, call_, group_); }
  /// These three destroy the stream.
  void finish(RpcStatus status);
  void send_client_away();
  void on_call_gone(rpc::Call& call) override;

  std::size_t list_index = 0;  ///< position of this stream in its CallList

 protected:
  BidiStreams& streams_;
  ApiContext& api_;
  rpc::Call& call_;
  Group& group_;

 private:
  void on_state(std::uint64_t, const service::Response& response);

  const bool needs_leader_;
  Ticket ticket_ = 0;  ///< nonzero while authentication waits for this member to catch up
};

class BidiStreams {
 public:
  explicit BidiStreams(ApiContext& api) : api_(api) {}

  void add(std::unique_ptr<BidiStream> stream);
  std::unique_ptr<BidiStream> remove(const BidiStream& stream) { return streams_.remove(stream); }
  /// Ends the idle streams. The others end themselves when they become idle.
  void drain();
  [[nodiscard]] bool is_draining() const { return is_draining_; }
  void shut_down();
  /// Ends all streams, so that their clients reopen them on another member.
  void send_clients_away();
  [[nodiscard]] std::size_t count() const { return streams_.size(); }
  void add_watches(admission::UsageTables& watches) const {
    for (std::size_t i = 0; i < count(); ++i) {
      streams_[i].add_watches(watches, 1 + admission::UsageTables::kSampledWatches / count());
    }
  }

 private:
  void arm_leader_timer();
  void check_leaders(std::uint64_t);

  ApiContext& api_;
  CallList<BidiStream> streams_;
  /// Armed while a stream requires a leader.
  env::Timer leader_timer_{api_.loop, Callback<>::to<&BidiStreams::check_leaders>(this)};
  bool is_draining_ = false;
};

}  // namespace quorate::etcd
