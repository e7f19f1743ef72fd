#pragma once
// Fakes for testing the frontend: a client without a socket, and a service whose responses the test controls.

#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "zookeeper/api/front_end.h"
#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper::testing {

struct FakeClock final : env::Clock {
  [[nodiscard]] Instant now() const override { return time; }
  [[nodiscard]] WallTime wall() const override { return {}; }
  Instant time{};
};

/// Records the requests that the frontend submits.
struct FakeSession final : ZnodeConnection {
  struct Request {
    std::int32_t xid = 0;
    std::int32_t operation = 0;
    Buffer body;
  };
  void set_identities(std::vector<tree::Identity> proved) override { identities = std::move(proved); }
  void submit(std::int32_t xid, std::int32_t operation, Buffer body) override {
    requests.push_back({xid, operation, std::move(body)});
    if (responds_at_once) {
      respond("");
    }
  }
  void refuse(std::int32_t xid, tree::ErrorCode error) override {
    refused.push_back(xid);
    requests.push_back({xid, 0, {}});
    if (requests.size() == 1) {
      respond("", error);
    }
  }
  void touch() override { ++touches; }
  void resume() override { ++resumptions; }
  [[nodiscard]] bool is_full() const override { return requests.size() >= max_pending; }
  [[nodiscard]] std::size_t pending() const override { return requests.size(); }
  void close() override { client = nullptr; }

  void respond(std::string body, tree::ErrorCode error = tree::ErrorCode::ok) {
    const Request request = requests.front();
    requests.pop_front();
    client->on_response({.xid = request.xid, .zxid = ++zxid, .error = error, .body = Buffer::adopt(std::move(body))});
  }
  void end(DisconnectReason reason) { std::exchange(client, nullptr)->on_closed(reason); }

  ZnodeConnect connect;
  std::vector<tree::Identity> identities;
  ZnodeClient* client = nullptr;  ///< null once the connection has closed
  std::deque<Request> requests;
  std::vector<std::int32_t> refused;  ///< their xids
  std::size_t max_pending = 1000;
  std::int64_t zxid = 0;
  int touches = 0;
  int resumptions = 0;
  bool responds_at_once = false;
};

struct FakeService final : ZnodeService {
  ZnodeConnection& connect(const ZnodeConnect& request, std::vector<tree::Identity> identities,
                           ZnodeClient& client) override {
    sessions.push_back(std::make_unique<FakeSession>());
    sessions.back()->connect = request;
    sessions.back()->identities = std::move(identities);
    sessions.back()->client = &client;
    return *sessions.back();
  }
  Ticket change_members(service::MemberChange, Instant, service::ResponseCallback) override { return 0; }
  [[nodiscard]] ZnodeStats stats() const override { return tree; }
  void pin_records(Callback<group::PinnedRecords> to) override { pins.push_back(to); }
  group::RecordSpace record_space() const override { return {}; }
  [[nodiscard]] bool has_root(const std::vector<tree::Identity>& identities) const override {
    return is_root_open || identities.front().scheme == "super";
  }
  [[nodiscard]] std::optional<std::string> data_of(ByteView) const override { return data; }
  [[nodiscard]] std::vector<ZnodeSessionReport> report_sessions() const override { return session_reports; }
  [[nodiscard]] ZnodeListSlice list_watches(ZnodeListCursor& cursor) const override {
    const bool is_first = cursor.next++ == 0;
    return {.entries = watches, .is_first = is_first, .is_last = cursor.next == watch_slices};
  }
  [[nodiscard]] ZnodeListSlice list_ephemerals(ZnodeListCursor&) const override { return {.entries = ephemerals}; }
  [[nodiscard]] std::map<std::string, QuotaReport> report_quotas() const override { return quotas; }
  [[nodiscard]] std::optional<ZnodeNodeReport> report_node(ByteView, ByteView, std::size_t) const override {
    return {};
  }

  // The frontend calls none of the following methods.
  [[nodiscard]] group::StateMachine& state_machine() override { std::abort(); }
  [[nodiscard]] group::GroupEvents& events() override { std::abort(); }
  void attach(group::Replica&) override {}
  Ticket propose(Buffer, Instant, service::ResponseCallback) override { return 0; }
  Ticket read(Buffer, Instant, service::ResponseCallback to) override {
    service::Response response;
    response.outcome = tree.has_leader ? service::Outcome::ok : service::Outcome::no_leader;
    to(response);
    return 0;
  }
  void abandon(Ticket) override {}
  [[nodiscard]] std::size_t pending() const override { return 0; }
  void shut_down() override {}

  std::vector<std::unique_ptr<FakeSession>> sessions;
  ZnodeStats tree{.zxid = 0x1d, .nodes = 5, .is_leader = true, .has_leader = true, .is_serving = true};
  std::optional<std::string> data;  ///< the data of every node
  std::vector<Callback<group::PinnedRecords>> pins;
  bool is_root_open = false;
  std::vector<ZnodeSessionReport> session_reports;
  std::vector<ZnodePathReport> watches;
  std::size_t watch_slices = 1;  ///< each slice contains all `watches`
  std::vector<ZnodePathReport> ephemerals;
  std::map<std::string, QuotaReport> quotas;
};

struct FakeServerInfo final : ServerInfo {
  [[nodiscard]] EnsembleStatus ensemble() const override { return members; }
  [[nodiscard]] std::string settings() const override { return "clientPort=2181\n"; }
  [[nodiscard]] std::string environment() const override { return "host.name=here\n"; }
  [[nodiscard]] std::string system_properties() const override { return "os.name=Linux\n"; }
  [[nodiscard]] DirectorySizes directory_sizes() const override { return {.data_bytes = 7, .log_bytes = 8}; }
  [[nodiscard]] DescriptorCounts descriptors() const override { return {.open = 9, .limit = 1024}; }
  [[nodiscard]] AdminInfo admin() const override {
    return {.own_id = 1,
            .leader_id = 1,
            .leader_ip = "a",
            .servers = {{1, "a:2888", "a:3888", "a:2181"}},
            .observers = {{.id = 4, .address = "b:2888", .connected_ms = 1798057700000, .missing_entries = 7}},
            .server_lines = "server.1=a"};
  }
  [[nodiscard]] NodeTimes times() const override { return node_times; }
  NodeTimes node_times;
  EnsembleStatus members{.voters = 3, .connected = 2, .synced_followers = 1};
};

/// The client side of a connection.
class FakeClient final : public rpc::Output {
 public:
  FakeClient(FrontEnd& front_end, FakeClock& clock, rpc::ClientMemory* memory = nullptr,
             std::string from = "10.0.0.7:4711")
      : address(std::move(from)), clock_(clock), memory_(memory), connection(front_end.accept(*this)) {}

  [[nodiscard]] std::string_view remote() const override { return address; }
  [[nodiscard]] std::string_view peer_common_name() const override { return common_name; }
  void write(std::span<const Buffer> chunks) override {
    for (const Buffer& chunk : chunks) {
      (reads ? received : unread) += chunk.view();
    }
  }
  [[nodiscard]] std::size_t unsent_bytes() const override { return unread.size(); }
  void set_reading(bool server_reads) override { is_read = server_reads; }
  [[nodiscard]] env::SocketActivity activity() const override { return socket; }
  [[nodiscard]] rpc::ClientMemory* memory() const override { return memory_; }
  bool reserve(std::size_t /*bytes*/) override { return grants_reservations; }
  void request_flush() override { ++flushes; }
  void on_connection_ended(std::string_view reason) override { ended = reason; }

  void send(std::string_view bytes) {
    (void)connection->receive(Buffer::copy_of(bytes), clock_.time);
    flush();
  }
  void send_frame(std::string_view content) { send(framed(content)); }
  void flush() { is_open = connection->flush(); }

  static std::string framed(std::string_view content) {
    tree::JuteWriter out;
    out.string(content);
    return out.take();
  }
  static std::string connect_request(std::int64_t session = 0, bool knows_read_only = true) {
    tree::JuteWriter out;
    out.int32(0);
    out.int64(0x77);
    out.int32(10'000);
    out.int64(session);
    out.buffer(std::string(16, session == 0 ? '\0' : 'p'));
    if (knows_read_only) {
      out.boolean(false);
    }
    return out.take();
  }
  static std::string request(std::int32_t xid, std::int32_t operation, std::string_view body = {}) {
    tree::JuteWriter out;
    out.int32(xid);
    out.int32(operation);
    out.encoded(body);
    return out.take();
  }

  /// Removes and returns the next frame that the server has sent.
  std::string next_frame() {
    tree::JuteReader in(received);
    std::string frame(in.string());
    received.erase(0, received.size() - in.remaining());
    return frame;
  }

  const std::string address;
  std::string common_name;  ///< of the client's certificate
  std::string received;
  std::string unread;  ///< output that is stuck in the server because the client does not read
  std::string_view ended;
  env::SocketActivity socket;
  bool grants_reservations = true;
  bool reads = true;
  bool is_read = true;
  bool is_open = true;
  int flushes = 0;

 private:
  FakeClock& clock_;
  rpc::ClientMemory* const memory_;

 public:
  std::unique_ptr<rpc::Connection> connection;
};

}  // namespace quorate::zookeeper::testing
