#pragma once
// The handler of a port for TiKV's clients: PD's calls, the commands of one key space, gRPC's health check and HTTP
// endpoints.
//
// Unsupported calls fail with UNIMPLEMENTED and an explanation. The port of a raw key space issues no timestamps, so a
// transactional client that connects to it fails before it can write.
// Owned by the hosted service, on the loop. It outlives the port's connections.

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "net/rpc/server.h"
#include "ranges/tikv/api_context.h"
#include "ranges/tikv/batch_stream.h"
#include "ranges/tikv/command_dispatcher.h"
#include "ranges/tikv/destroy_range_handler.h"
#include "ranges/tikv/pd.h"
#include "ranges/tikv/timestamp_streams.h"

namespace quorate::ranges::tikv {

/// Returns the server limits `general`, adjusted to the needs of TiKV's clients.
[[nodiscard]] rpc::ServerLimits port_limits(rpc::ServerLimits general);

// Marker types that say how a gRPC method is handled.
struct BatchCall {};
struct TimestampCall {};
struct DestroyCall {};
struct HealthCall {};
/// A call to an unsupported method. It is rejected at its first message rather than when it opens, because RawKV
/// clients open the timestamp stream without ever using it.
struct MissingCall {
  std::string_view text;
};
using CallKind = std::variant<const Command*, PdCall, BatchCall, TimestampCall, DestroyCall, HealthCall, MissingCall>;

class Api final : public rpc::Handler, public rpc::HttpHandler {
 public:
  using Methods = std::map<std::string, rpc::Method, std::less<>>;  ///< by path

  Api(Context context, PdMember self);

  /// Makes the health check fail from now on, and ends each stream after its pending responses.
  void begin_graceful_stop();
  [[nodiscard]] const CommandDispatcher& commands() const { return commands_; }
  [[nodiscard]] const Methods& methods() const { return methods_; }

  // rpc::Handler
  [[nodiscard]] const rpc::Method* find(std::string_view path) const override;
  [[nodiscard]] bool serves(std::string_view service) const override;
  void on_call(rpc::Call& call) override;
  void on_message(rpc::Call& call, Buffer message) override;
  void on_half_close(rpc::Call& call) override;
  void on_call_gone(rpc::Call& call) override;

  // rpc::HttpHandler
  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  void add_method(const std::string& path, CallKind kind, bool is_stream);

  Context context_;
  CommandDispatcher commands_;
  BatchStreams streams_;
  TimestampStreams timestamps_;
  DestroyRangeHandler destroy_range_;
  Pd pd_;
  Methods methods_;
  std::vector<CallKind> kinds_;  ///< by rpc::Method::id
};

}  // namespace quorate::ranges::tikv
