#pragma once
// One connection to the ZooKeeper client port. It runs the protocol. inbound_flow.h decides when requests are
// read, outbound_flow.h when responses are built, and ClientLiveness when the session is renewed.
//
//   fresh --ConnectRequest--> connecting --on_connected--> open --> closing
//     +--four-letter word (through `reporting`) or an error-----------^
//
// Invariants:
//   1. Nothing is submitted before the session is open. Requests that a client sends right after its ConnectRequest
//      stay buffered until then.
//   2. Responses and events are sent in the order in which the service reports them. Each response has a request, and
//      only those to authentication overtake others, as in ZooKeeper.
//   3. A client gets the last response before the connection closes. Bytes that it sends meanwhile are read and
//      dropped: if they stayed unread, the kernel would reset the connection, and the response would be lost.
// Owned by its listener, on the loop. connection_authentication.cc implements authentication.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zookeeper/api/auth/digest_md5.h"
#include "zookeeper/api/auth/kerberos.h"
#include "zookeeper/api/front_end.h"
#include "zookeeper/api/inbound_flow.h"
#include "zookeeper/api/outbound_flow.h"
#include "zookeeper/api/traffic_counters.h"
#include "zookeeper/service/connection_interface.h"
#include "zookeeper/service/liveness/client_liveness.h"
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
  [[nodiscard]] bool wants_flush() const override { return outbound_.has_unwritten(); }
  [[nodiscard]] rpc::MemoryUse memory_use() const override;
  void on_reserved() override { inbound_.on_reserved(); }
  /// Closes the connection gracefully, like shut_down(), while the server keeps running. Used to shed connections.
  void leave();

  [[nodiscard]] ConnectionReport report() const;
  /// Adds the client's watches, under the paths of at most `samples` of them.
  void add_watches(admission::UsageTables& watches, std::size_t samples) const;
  /// Serves the four-letter word `crst`.
  void reset_counters();

 private:
  enum class State : std::uint8_t { fresh, connecting, open, reporting, closing };
  using Grant = admission::Admission::Grant;
  /// A four-letter word that waits for its turn, or whose list of watches or ephemeral nodes is being collected.
  struct Word {
    std::string name;
    std::string argument;
    std::optional<Listing> listing;
    QueueSlot slot;
    admission::Admission::Waiter waiter{};
    Grant grant{};
    Duration loop_time{};
  };
  /// An auth packet or a SASL request that waits for its turn, or for the Kerberos thread.
  struct Login {
    std::int32_t xid = 0;
    std::int32_t operation = 0;
    Buffer body;
    admission::Admission::Waiter waiter{};
    Grant grant{};
  };

  void on_connected(const ZnodeSession& session) override;
  void on_response(const ZnodeResponse& response) override;
  [[nodiscard]] bool accepts_responses() const override { return outbound_.accepts_responses(); }
  [[nodiscard]] bool is_short_of_memory() const override { return outbound_.is_short_of_memory(); }
  [[nodiscard]] bool admit_response(std::size_t bytes) override { return outbound_.admit_response(bytes); }
  [[nodiscard]] bool admit_watches(bool are_restored) override;
  void on_event(const ZnodeEvent& event) override;
  void on_closed(DisconnectReason reason) override;

  void read_frames();
  [[nodiscard]] bool may_read() const;
  void connect(const Buffer& frame);
  void handle_request(const Buffer& frame);
  [[nodiscard]] admission::Admission::Client admission_client() const;
  /// Null if there is no admission.
  [[nodiscard]] const admission::Admission::Share& share();
  /// Calls `admitted` now or later. For words and logins, which do not pass the inbound flow.
  void admit(const admission::Admission::Demand& demand, admission::Admission::Waiter& waiter,
             Callback<Grant> admitted);
  void on_admitted(std::uint64_t);
  void on_room_for_response(std::uint64_t);
  [[nodiscard]] admission::UsageSource usage_source(ByteView path) const;
  /// Renews the session if the client has shown that it is alive. False if it is dead.
  [[nodiscard]] bool check_liveness(Instant now);
  /// Lets the oldest request pass the queues for memory before its client gives up.
  void hurry_oldest_request(Instant now);

  void begin_login(std::int32_t xid, std::int32_t operation, Buffer body);
  void on_login_admitted(std::uint64_t, Grant grant);
  [[nodiscard]] bool is_kerberos_step(std::int32_t operation) const;
  void authenticate(std::int32_t xid, tree::JuteReader packet);
  void check_ensemble(std::int32_t xid, ByteView name);
  void continue_sasl(std::int32_t xid, tree::JuteReader request);
  [[nodiscard]] SaslStep continue_digest_md5(ByteView token);
  void continue_kerberos();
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
  void admit_word();
  void on_word_admitted(std::uint64_t, Grant grant);
  void continue_listing();
  /// Responds, unless the word's listing needs further slices.
  void execute_word();
  void write_text(std::string text);

  void write_connect_response(const ZnodeSession& session);
  void count_received();
  void count_sent(std::size_t bytes);
  void write_response(std::int32_t xid, std::int64_t zxid, tree::ErrorCode error, const Buffer& body);
  void request_flush();
  void continue_long_response();
  /// Detaches from the service, and closes the socket once the pending output has been sent. `reason` is a label for
  /// metrics.
  void close_after_output(std::string_view reason, bool lets_client_read);

  FrontEnd& front_end_;
  rpc::Output& output_;
  const std::uint64_t number_;
  State state_ = State::fresh;
  bool is_clickhouse_ = false;  ///< the client has asked for the features of ClickHouse Keeper
  /// True inside receive() or flush(); no flush needs to be requested then, because one follows anyway.
  bool is_calling_ = false;
  bool is_draining_ = false;     ///< shut_down() was called; close when no request is in flight
  bool knows_read_only_ = true;  ///< false for 3.3 and older clients, whose ConnectResponse has one field fewer
  /// If true, a closing connection stays open so that the client can read the last responses: until the client closes
  /// it, or kLinger has passed.
  bool lets_client_read_ = false;
  bool has_timed_out_ = false;  ///< the server is closing the connection because the client is silent

  admission::Admission::Share share_;  ///< looked up again after each new identity
  OutboundFlow outbound_{output_, front_end_.slices_, Callback<>::to<&Connection::on_room_for_response>(this)};
  InboundFlow inbound_{front_end_, output_, outbound_, Callback<>::to<&Connection::on_admitted>(this)};
  std::unique_ptr<Word> word_;  ///< set in State::reporting
  bool has_long_text_ = false;  ///< the response to a word may take the client a while to read

  ZnodeConnection* service_ = nullptr;  ///< this client's handle in the service; null before connect and after close
  std::vector<tree::Identity> identities_;
  std::unique_ptr<DigestMd5> sasl_;          ///< set while the client authenticates with DIGEST-MD5
  std::unique_ptr<KerberosLogin> kerberos_;  ///< set while the client authenticates with Kerberos
  std::unique_ptr<Login> login_;             ///< later requests wait for it
  ClientLiveness liveness_;
  Instant state_since_;  ///< when state_ became `fresh` or `closing`; reset by each slice of a long response

  Traffic traffic_;
  std::int64_t session_ = 0;
  std::int32_t timeout_ms_ = 0;
  const WallTime established_;
  LastResponse last_;
};

}  // namespace quorate::zookeeper
