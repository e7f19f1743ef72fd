#pragma once
// One client's connection. It keeps the client's requests, responses and events in order.
//
// Writes are proposed at the end of the loop iteration, as a batch if there are several. All other requests are
// executed locally as soon as the requests before them are done. The store applies a client's writes in order
// (tree/store.h), so when it reports a write as applied, all requests before that write are done too.
//
//   get a | set a=1 | get a | set a=2       The second get runs while "a=1" is being applied.
//
// A write is not proposed while an earlier sync is pending; otherwise, in "sync, get, set", the get could see the set.
// Writes also wait behind many or large reads, and behind a read that is blocked by a slow client. A write that reaches
// the leader out of order has no effect. It is resent, with all later writes, when the earlier requests are done.
//
// Invariants:
//   1. The invariants of connection_interface.h.
//   2. Responses and events are held back, in order, if the leader has not confirmed the session for half of its
//      timeout. ZooKeeper clients assume that their session is valid for 2/3 of the timeout after the last message.
//      They therefore stop using it before the leader expires it, even if this node is partitioned.
// Owned by the service, on the loop. client_reads.cc executes the reads.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "service/response.h"
#include "zookeeper/service/connection_interface.h"
#include "zookeeper/service/reconfiguration.h"
#include "zookeeper/service/watch_table.h"
#include "zookeeper/tree/read.h"
#include "zookeeper/tree/store.h"

namespace quorate::zookeeper {

struct ConnectionContext;

/// A pending client request.
struct ClientRequest {
  /// `sync`: a request that waits for a ReadIndex. With linearizable reads, every read has this kind.
  enum class Kind : std::uint8_t { write, sync, reconfiguration, local };

  std::int32_t xid = 0;
  std::int32_t operation = 0;
  Kind kind = Kind::local;
  bool is_done = false;        ///< set when a sync or a reconfiguration has completed
  std::uint64_t sequence = 0;  ///< a write's sequence number on this connection; unused for other kinds
  Ticket ticket = 0;           ///< 0: not submitted, or completed; the writes of a batch share one ticket
  Buffer body;
  tree::ErrorCode error = tree::ErrorCode::ok;    ///< set for a refused request, or a completed reconfiguration
  std::shared_ptr<const std::string> identities;  ///< the client's identities when this write was checked
  std::size_t large_response_bytes = 0;           ///< for a read that could not run at once; an estimate

  [[nodiscard]] bool changes_members() const { return kind == Kind::reconfiguration && !is_done; }
  /// True if later requests must wait until this one has completed.
  [[nodiscard]] bool holds_back() const { return (kind == Kind::sync && !is_done) || changes_members(); }
};

class ClientConnection final : public ZnodeConnection {
 public:
  ClientConnection(const ConnectionContext& node, std::uint64_t number, const ZnodeConnect& request,
                   std::string password, const std::vector<tree::Identity>& identities, ZnodeClient& client);

  // ZnodeConnection
  void set_identities(std::vector<tree::Identity> identities) override;
  void submit(std::int32_t xid, std::int32_t operation, Buffer body) override;
  void refuse(std::int32_t xid, tree::ErrorCode error) override;
  void touch() override;
  void resume() override { run(); }
  [[nodiscard]] bool is_full() const override;
  [[nodiscard]] std::size_t pending() const override { return operations_.size(); }
  [[nodiscard]] std::size_t held_bytes() const override;
  [[nodiscard]] std::vector<std::pair<ByteView, std::size_t>> sample_watches(std::size_t max) const override;
  void close() override;

  // ---- callbacks from the service
  struct AppliedWrite {
    Ticket ticket = 0;  ///< identifies the write's command
    tree::Reply reply;
  };
  /// Called when a write or the connect command has completed. If `applied` is empty, the connection is closed.
  void on_write_done(std::optional<AppliedWrite> applied);
  /// Tells the client that its session is open, as soon as is_confirmed().
  void complete_connect();
  /// Called when this connection's oldest pending reconfig request completes.
  void on_reconfigured(const Reconfiguration::Result& result);
  void on_event(tree::EventType type, std::int64_t zxid, ByteView path, tree::AclId acl);
  void renew_if_due();
  /// Ends the connection, and tells the client why.
  void end(DisconnectReason reason);

  [[nodiscard]] std::int64_t session() const { return session_; }  ///< 0 until it is connected
  /// True if it has waited at least this long for its session to be opened or resumed.
  [[nodiscard]] bool is_connecting_for(Duration time) const;
  /// True if the client's close_session request is in progress.
  [[nodiscard]] bool is_closing_session() const;

 private:
  using Kind = ClientRequest::Kind;
  /// A response or an event that is held back.
  struct Held {
    ZnodeResponse response;
    std::optional<ZnodeEvent> event;
    std::string path;

    [[nodiscard]] std::size_t bytes() const;
  };

  static constexpr int kRenewalsPerTimeout = 6;
  /// The placeholder ticket for writes that wait in collected_ to be submitted. The request engine never issues it.
  static constexpr Ticket kCollected = UINT64_MAX;

  void on_caught_up(const service::Response& response);
  void propose_connect();
  void on_connected(const tree::Reply& reply);
  void on_synced(const service::Response& response);
  [[nodiscard]] Kind kind_of(std::int32_t operation) const;
  /// False if the members lack the disk space or the memory for the write.
  [[nodiscard]] bool has_space_for(const ClientRequest& write);
  void send(ClientRequest& write);
  /// Proposes the writes collected in this loop iteration.
  void send_collected();
  void count_in_log(std::int64_t more);
  /// Sends the queued writes, up to the first sync.
  void send_waiting();
  /// True if the next read must wait for the client to consume its responses, or must yield to other clients.
  [[nodiscard]] bool must_wait(const ClientRequest& next);
  [[nodiscard]] std::size_t expected_bytes(const ClientRequest& request) const;
  /// Executes the requests that need not wait for an earlier one.
  void run();
  void execute(const ClientRequest& request);
  void respond(std::int32_t xid, std::int64_t zxid, tree::ErrorCode error, Buffer body = {},
               std::shared_ptr<tree::LongResponse> long_body = {}, std::uint64_t work = 0);
  void report(tree::EventType type, std::int64_t zxid, ByteView path);

  void read(const ClientRequest& request);
  void add_watch(const ClientRequest& request);
  void check_or_remove_watches(const ClientRequest& request);
  void set_watches(const ClientRequest& request);

  [[nodiscard]] bool may_watch(ByteView path);
  void watch(ByteView path, WatchKind kind);

  /// True if the leader has confirmed the session recently. Only then may the client get any message.
  [[nodiscard]] bool is_confirmed() const;
  void renew();
  void on_renewed(const service::Response& response);
  void hold(Held held);
  void release_held();
  void leave();

  const ConnectionContext& node_;
  const std::uint64_t number_;
  ZnodeClient* client_;                            ///< null: the connection has ended
  std::shared_ptr<const std::string> identities_;  ///< the client's encoded identities (tree::Caller); never null
  std::string password_;
  std::int64_t last_zxid_seen_ = 0;
  std::int64_t requested_session_ = 0;  ///< 0: the client wants a new session
  std::int64_t session_ = 0;
  tree::ReadErrors read_errors_ = tree::ReadErrors::as_zookeeper;
  std::uint64_t connect_index_ = 0;
  std::chrono::milliseconds timeout_{};
  Ticket connecting_ = 0;

  std::deque<ClientRequest> operations_;
  std::vector<ClientRequest*> collected_;  ///< writes in operations_ that wait for send_collected()
  std::uint64_t last_sequence_ = 0;
  std::size_t syncs_ = 0;                 ///< number of pending syncs and reconfigs; later requests wait for them
  std::size_t unsent_ = 0;                ///< number of writes that are not sent yet
  std::size_t in_log_ = 0;                ///< number of writes in flight, including those in collected_
  std::size_t large_response_bytes_ = 0;  ///< the sum over operations_
  bool is_waiting_ = false;               ///< the first pending request is a read, delayed by must_wait()
  bool is_running_ = false;

  Instant heard_;      ///< when the client last showed that it is alive
  Instant requested_;  ///< when the session, or its last renewal, was requested
  Instant confirmed_;  ///< when the last successful session renewal was requested
  Ticket renewal_ = 0;
  bool awaits_confirmation_ = false;  ///< complete_connect() waits for the renewal
  bool is_renewal_due_ = false;       ///< queued in the renewal timer, which will call renew_if_due()
  std::deque<Held> held_;
  std::size_t held_bytes_ = 0;
};

}  // namespace quorate::zookeeper
