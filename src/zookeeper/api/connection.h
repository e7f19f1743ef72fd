#pragma once
// One connection to the ZooKeeper client port. It decodes request frames and encodes response frames.
//
//   fresh --ConnectRequest--> connecting --on_connected--> open --> closing
//     +--four-letter word (some through `listing`) or an error--------^
//
// Invariants:
//   1. Nothing is submitted before the session is open. Requests that a client sends right after its ConnectRequest
//      stay buffered until then.
//   2. Responses and events are sent in the order in which the service reports them.
//   3. Memory is bounded: reading stops when in-flight requests, their bytes or unsent responses exceed a limit. TCP's
//      flow control then makes the client wait.
//   4. A client gets the last response before the connection closes. Bytes that it sends meanwhile are read and
//      dropped: if they stayed unread, the kernel would reset the connection, and the response would be lost.
//   5. While a request waits in the fair queue or the request throttle, this client's later requests wait behind it.
//   6. A large request is read only after all its memory is reserved, and a large response is built only if there is
//      room for it. While the connection waits for either, it keeps the session and the client's read timeout alive.
// Owned by its listener, on the loop. connection_authentication.cc implements authentication.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/fifo.h"
#include "net/rpc/client_memory.h"
#include "zookeeper/api/auth/digest_md5.h"
#include "zookeeper/api/auth/kerberos.h"
#include "zookeeper/api/frame_reader.h"
#include "zookeeper/api/front_end.h"
#include "zookeeper/api/long_responses.h"
#include "zookeeper/api/traffic_counters.h"
#include "zookeeper/service/connection_interface.h"
#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper {

class Connection final : public rpc::Connection, private ZnodeClient {
 public:
  Connection(FrontEnd& front_end, rpc::Output& output);
  ~Connection() override;
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  [[nodiscard]] bool receive(Buffer bytes, Instant now) override;
  [[nodiscard]] bool flush() override;
  bool on_drained() override;
  [[nodiscard]] bool check_timeouts(Instant now) override;
  /// Closes the connection once its submitted requests have completed. ZooKeeper has no message to announce this.
  void shut_down() override;
  [[nodiscard]] bool wants_flush() const override { return unwritten_bytes_ > 0; }
  [[nodiscard]] rpc::MemoryUse memory_use() const override;
  void on_reserved() override;
  /// Closes the connection gracefully, like shut_down(), while the server keeps running. Used to shed connections.
  void leave();

  [[nodiscard]] ConnectionReport report() const;
  /// Adds the client's watches, under the paths of at most `samples` of them.
  void add_watches(service::UsageTables& watches, std::size_t samples) const;
  /// Serves the four-letter word `crst`.
  void reset_counters();

 private:
  enum class State : std::uint8_t { fresh, connecting, open, listing, closing };
  /// A four-letter command in progress, whose list of watches or ephemeral nodes is still being collected.
  struct ListedWord {
    std::string word;
    Listing listing;
    QueueSlot slot;
  };
  struct Request {
    std::int32_t xid = 0;
    std::int32_t operation = 0;
    Buffer body;
    Instant since;  ///< when the request was read from the socket
    service::FairQueue::Permit permit{};
  };
  struct InFlight {
    std::size_t bytes = 0;
    std::int32_t operation = 0;
    Instant since;
    Buffer body;
    service::FairQueue::Permit permit;
  };

  void on_connected(const ZnodeSession& session) override;
  void on_response(const ZnodeResponse& response) override;
  [[nodiscard]] bool accepts_responses() const override;
  [[nodiscard]] bool is_short_of_memory() const override;
  [[nodiscard]] bool admit_response(std::size_t bytes) override;
  [[nodiscard]] bool admit_watches(bool are_restored) override;
  void on_event(const ZnodeEvent& event) override;
  void on_closed(DisconnectReason reason) override;

  void read_frames();
  /// False if the next frame must wait for memory.
  [[nodiscard]] bool reserve_next_frame();
  void on_room_for_response(std::uint64_t);
  [[nodiscard]] bool waits_for_memory() const { return awaits_reservation_ || response_waiter_.is_waiting(); }
  void keep_client_waiting(Instant now);
  [[nodiscard]] std::size_t max_view_bytes() const;
  /// Updates the frontend's total with the number of requests that this connection holds.
  void count_held_requests();
  /// The number of outstanding requests on all connections, with this connection's count up to date.
  [[nodiscard]] std::size_t outstanding_requests() const;
  /// True if the server is over its limit on outstanding requests, so this client must get a response before its next
  /// request is read.
  [[nodiscard]] bool must_wait_for_responses() const;
  [[nodiscard]] bool may_read() const;
  void update_reading();
  void connect(const Buffer& frame);
  void handle_request(const Buffer& frame);
  /// Passes the request on to the throttle, or lets it wait in the fair queue.
  void admit(Request&& request);
  void on_admitted(std::uint64_t, service::FairQueue::Permit permit);
  [[nodiscard]] service::UsageSource usage_source(ByteView path) const;
  /// Submits the request, or lets it wait in the request throttle.
  void throttle(Request&& request);
  /// Submits the request that waits in the throttle, if the throttle now admits it.
  void submit_throttled();
  void drop_throttled();
  [[nodiscard]] bool has_waited_too_long(const Request& request) const;
  void submit(Request&& request);

  void authenticate(std::int32_t xid, tree::JuteReader packet);
  void check_ensemble(std::int32_t xid, ByteView name);
  void continue_sasl(std::int32_t xid, tree::JuteReader request);
  [[nodiscard]] SaslStep continue_digest_md5(ByteView token);
  void continue_kerberos(std::int32_t xid, ByteView token);
  void on_kerberos_step(std::uint64_t unused, SaslStep step);
  void send_sasl_response(std::int32_t xid, const SaslStep& step);
  /// Adds an identity. If it belongs to a super user, the super user's identity is added too.
  void add_identity(tree::Identity identity);
  /// Like add_identity(), for a client that has a session.
  void add_session_identity(tree::Identity identity);
  [[nodiscard]] bool has_room_for(const tree::Identity& identity) const;
  /// True if the client may send requests; false if it must authenticate first.
  [[nodiscard]] bool may_submit() const;
  [[nodiscard]] std::size_t max_frame_bytes() const;
  void refuse_frame(std::int32_t length);
  /// Reports why the server is dropping this connection. The arguments are the fields of a BrokenConnection.
  void report_broken(std::string_view reason, std::int64_t bytes, std::size_t limit) const;
  void handle_four_letter_word(const std::string& word);
  void continue_listing();
  void write_text(std::string text);

  void write_connect_response(const ZnodeSession& session);
  void count_received();
  void count_sent(std::size_t bytes);
  void write_response(std::int32_t xid, std::int64_t zxid, tree::ErrorCode error, const Buffer& body);
  void append(const Buffer& bytes);
  void write_output();
  void begin_long_response(const ZnodeResponse& response);
  void continue_long_response();
  [[nodiscard]] std::size_t unsent_bytes() const {
    return unwritten_bytes_ + long_responses_.waiting_bytes() + output_.unsent_bytes();
  }
  /// Detaches from the service, and closes the socket once the pending output has been sent. `reason` is a label for
  /// metrics.
  void close_after_output(std::string_view reason, bool lets_client_read);

  FrontEnd& front_end_;
  rpc::Output& output_;
  rpc::ClientMemory* const memory_ = output_.memory();  ///< may be null
  const std::uint64_t number_;
  State state_ = State::fresh;
  bool is_reading_ = true;
  bool is_clickhouse_ = false;  ///< the client has asked for the features of ClickHouse Keeper
  /// True inside receive() or flush(); no flush needs to be requested then, because one follows anyway.
  bool is_calling_ = false;
  bool is_draining_ = false;     ///< shut_down() was called; close when no request is in flight
  bool knows_read_only_ = true;  ///< false for 3.3 and older clients, whose ConnectResponse has one field fewer
  /// If true, a closing connection stays open so that the client can read the last responses: until the client closes
  /// it, or kLinger has passed.
  bool lets_client_read_ = false;
  /// If true, closing discards the queued output, because a long response was invalidated.
  bool drops_output_ = false;
  bool has_timed_out_ = false;  ///< the server is closing the connection because the client is silent

  FrameReader input_;
  std::size_t reserved_frame_bytes_ = 0;  ///< the length of the next frame, if it is large and has its reservation
  bool awaits_reservation_ = false;
  rpc::ClientMemory::Waiter response_waiter_{memory_, rpc::ClientMemory::Account::responses,
                                             Callback<>::to<&Connection::on_room_for_response>(this)};
  std::shared_ptr<service::FairQueue::Flow> flow_;  ///< looked up again after each new identity
  Request queued_;                                  ///< the request for which `waiter_` waits
  service::FairQueue::Waiter waiter_;
  std::unique_ptr<Request> throttled_;  ///< the request that is waiting in the request throttle, if any
  Instant throttled_since_;
  Duration throttled_for_{};          ///< how long the requests in input_ have waited for the request throttle
  std::size_t counted_requests_ = 0;  ///< this connection's share of FrontEnd::outstanding_requests_
  tree::JuteWriter small_;            ///< collects small pieces of output, which are sent after `chunks_`
  std::vector<Buffer> chunks_;
  std::size_t unwritten_bytes_ = 0;
  std::size_t largest_chunk_bytes_ = 0;                        ///< since all output was last sent
  LongResponses long_responses_{output_, front_end_.slices_};  ///< written before the output in `chunks_`
  std::unique_ptr<ListedWord> listed_;                         ///< the command being served in State::listing
  std::size_t long_text_bytes_ = 0;  ///< this connection's share of FrontEnd::long_text_bytes_

  ZnodeConnection* service_ = nullptr;  ///< this client's handle in the service; null before connect and after close
  std::vector<tree::Identity> identities_;
  std::unique_ptr<DigestMd5> sasl_;           ///< set while the client authenticates with DIGEST-MD5
  std::unique_ptr<KerberosLogin> kerberos_;   ///< set while the client authenticates with Kerberos
  std::optional<std::int32_t> kerberos_xid_;  ///< xid of the SASL request whose Kerberos step is in progress
  Fifo<InFlight> in_flight_;                  ///< the unanswered requests, in response order
  std::size_t in_flight_bytes_ = 0;
  std::size_t large_in_flight_bytes_ = 0;  ///< the part of in_flight_bytes_ that was reserved
  Instant last_heard_;
  Instant state_since_;  ///< when state_ became `fresh` or `closing`; reset by each slice of a long response

  Traffic traffic_;
  std::int64_t session_ = 0;
  std::int32_t timeout_ms_ = 0;
  const WallTime established_;
  LastResponse last_;
};

}  // namespace quorate::zookeeper
