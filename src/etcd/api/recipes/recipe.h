#pragma once
// One call of etcd's Lock or Election service. These services use the same ordinary keys as etcd's client libraries. So
// a lock taken here also excludes the users of those libraries.
//
// A contender for a lock or for leadership has the key NAME/LEASE, with the lease in hexadecimal digits. The contender
// with the smallest create revision is the owner. The others wait until all older keys are deleted. Owned by the
// RecipeService, on the loop.

#include <memory>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "etcd/api/grpc_errors.h"
#include "etcd/api/protobuf_arena.h"
#include "etcd/api/recipes/inner_call.h"
#include "etcd/rpc.pb.h"
#include "net/rpc/client_memory.h"

namespace quorate::etcd {

class RecipeService;

class Recipe : public rpc::CallOwner {
 public:
  Recipe(RecipeService& service, rpc::Call& call);
  Recipe(const Recipe&) = delete;
  Recipe& operator=(const Recipe&) = delete;

  virtual void begin() = 0;
  /// Called when the client disconnects. Returns false if no cleanup is left to do.
  [[nodiscard]] virtual bool on_client_gone() { return false; }
  /// Called when the node begins a graceful stop. A waiting call should end now.
  virtual void on_drain() {}
  void on_call_gone(rpc::Call& call) override;
  void on_writable(rpc::Call& /*call*/) override { on_inner(0); }

  [[nodiscard]] rpc::Call* call() const { return call_; }

  std::size_t list_index = 0;  ///< position of this recipe in its CallList

 protected:
  /// Sends a request to this server. on_response() or on_failure() may then send the next request, or end the recipe.
  void send_request(std::string_view path, const google::protobuf::Message& request);
  void watch(const etcdserverpb::WatchCreateRequest& request);
  virtual void on_response(ByteView message) = 0;
  virtual void on_failure(rpc::Code code, const std::string& text) = 0;

  /// The header comes from an inner call, so these two give it the current term.
  template <class Response>
  void send(Response& response) {
    response.mutable_header()->set_raft_term(term().value());
    send_encoded(encode(response));
  }
  /// Both finish() and fail() end the recipe and destroy it. Nothing is sent if the client has disconnected.
  template <class Response>
  void finish(Response& response) {
    if (call_ != nullptr) {
      send(response);
    }
    end();
  }
  void fail(rpc::Code code, std::string_view text);

  RecipeService& service_;
  const Instant deadline_;    ///< the deadline of the client's call
  bool has_deadline_ = true;  ///< if true, inner calls use the client's deadline

 private:
  void on_inner(std::uint64_t);
  [[nodiscard]] Term term() const;
  void send_encoded(const Buffer& response);
  void end();

  rpc::Call* call_;
  const Caller caller_;
  std::unique_ptr<InnerCall> inner_;
  /// The request of `inner_`. It copies the client's fields, and the connection counts those only once.
  rpc::ClientMemory::Charge inner_charge_;
};

/// Decodes the response to a call that this server made to itself. Such a response is always well-formed.
template <class Message>
[[nodiscard]] Message read(ByteView bytes) {
  Message message;
  const bool is_parsed = parse(message, bytes);
  QUORATE_ASSERT(is_parsed, "this server's responses are valid messages", bytes.size());
  return message;
}

/// Range requests for the oldest and the latest key with a prefix, by create revision.
[[nodiscard]] etcdserverpb::RangeRequest first_created(const std::string& prefix);
[[nodiscard]] etcdserverpb::RangeRequest last_created(const std::string& prefix, std::int64_t max_create_revision);

/// A transaction that succeeds only if the key has this create revision. 0 means that the key must not exist.
[[nodiscard]] etcdserverpb::TxnRequest if_created_at(const std::string& key, std::int64_t create_revision);

}  // namespace quorate::etcd
