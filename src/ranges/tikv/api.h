#pragma once
// The handler of a port for TiKV's clients: PD's calls, the commands of one key space, gRPC's health check, and
// the calls for the etcd that PD embeds.
//
// Unsupported calls fail with UNIMPLEMENTED and an explanation. The port of a raw key space issues no timestamps, so a
// transactional client that connects to it fails before it can write.
// Owned by the hosted service, on the loop. It outlives the port's connections.

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "net/rpc/server.h"
#include "ranges/tikv/api_context.h"
#include "ranges/tikv/batch_stream.h"
#include "ranges/tikv/command_dispatcher.h"
#include "ranges/tikv/destroy_range_handler.h"
#include "ranges/tikv/http_api.h"
#include "ranges/tikv/pd.h"
#include "ranges/tikv/safe_point_calls.h"
#include "ranges/tikv/timestamp_streams.h"

namespace quorate::ranges::tikv {

/// Returns the server limits `general`, adjusted to the needs of TiKV's clients.
[[nodiscard]] rpc::ServerLimits port_limits(rpc::ServerLimits general);

// Marker types that say how a gRPC method is handled.
struct BatchCall {};
struct TimestampCall {};
struct DestroyCall {};
struct HealthCall {};
struct SafeTimestampCall {};
/// MetaStorage.Watch. No key ever changes, so it only stays open.
struct MetadataWatch {};
/// A call to an unsupported method. It is rejected at its first message rather than when it opens, because RawKV
/// clients open the timestamp stream without ever using it.
struct MissingCall {
  std::string_view text;
};
using CallKind = std::variant<const Command*, PdCall, SafePointCall, BatchCall, TimestampCall, DestroyCall, HealthCall,
                              SafeTimestampCall, MetadataWatch, MissingCall>;

class Api final : public rpc::Handler {
 public:
  using Methods = std::map<std::string, rpc::Method, std::less<>>;  ///< by path

  /// `etcd`: serves the rest of etcd's API on this port, with messages of up to `max_etcd_message_bytes`. If it is
  /// null, those calls are refused.
  Api(Context context, PdMember self, rpc::Handler* etcd = nullptr, std::size_t max_etcd_message_bytes = 0);

  /// Makes the health check fail from now on, and ends each stream after its pending responses.
  void begin_graceful_stop();
  [[nodiscard]] const CommandDispatcher& commands() const { return commands_; }
  [[nodiscard]] const Methods& methods() const { return methods_; }
  [[nodiscard]] rpc::HttpHandler& http() { return http_; }

  // rpc::Handler
  [[nodiscard]] const rpc::Method* find(std::string_view path) const override;
  [[nodiscard]] bool serves(std::string_view service) const override;
  void on_call(rpc::Call& call) override;
  void on_message(rpc::Call& call, Buffer message) override;
  void on_half_close(rpc::Call& call) override;
  void on_call_gone(rpc::Call& call) override;
  void on_writable(rpc::Call& call) override;

 private:
  void add_method(const std::string& path, CallKind kind, bool is_stream);
  /// True for a call whose rpc::Method is that of `etcd_`.
  [[nodiscard]] bool is_etcd_method(const rpc::Call& call) const;
  /// The call for the safe point's key that this call may turn out to be, by its path.
  [[nodiscard]] std::optional<SafePointCall> safe_point_call_of(const rpc::Call& call) const;
  void serve_etcd(rpc::Call& call, Buffer message);
  void query_regions(rpc::Call& call, ByteView message);

  Context context_;
  rpc::Handler* const etcd_;
  const std::size_t max_etcd_message_bytes_;
  CommandDispatcher commands_;
  BatchStreams streams_;
  TimestampStreams timestamps_;
  DestroyRangeHandler destroy_range_;
  Pd pd_;
  SafePointCalls safe_points_;
  HttpApi http_;
  std::set<rpc::Call*> open_streams_;  ///< QueryRegion and MetaStorage.Watch, which have no owner
  Methods methods_;
  std::vector<CallKind> kinds_;  ///< by rpc::Method::id
};

}  // namespace quorate::ranges::tikv
