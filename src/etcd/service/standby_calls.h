#pragma once
// The operator call with which a follower of etcd writes to a standby (etcd/store/standby.h) and reads its state.
//
// Each command becomes a log entry of its own. The response does not say which commands had an effect: the follower
// sees that in the state. Owned by the group's service, on the loop.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "etcd/service/kv_context.h"
#include "etcd/store/standby.h"
#include "service/engine/request_engine.h"
#include "service/operator_call.h"

namespace quorate::etcd {

inline constexpr std::string_view kStandbyCall = "etcd/standby";
/// Returns the StandbySetup of the member that is called.
inline constexpr std::string_view kStandbySetupCall = "etcd/standby-setup";
/// Returns StandbyState::etcd_peer_urls, for some weeks after the switch. Later, other programs may use these
/// addresses.
inline constexpr std::string_view kReplacedEtcdCall = "etcd/replaced";

/// How one member will serve clients once the standby ends.
struct StandbySetup {
  std::string name{};
  std::vector<std::string> advertised_urls{};
  std::vector<std::string> listen_urls{};  ///< for clients
                                           /// The client and metrics URLs at which another process listens now.
  std::vector<std::string> busy_urls{};
  std::vector<std::string> errors{};  ///< why other URLs cannot be opened
                                      /// True if clients on other machines may connect without TLS.
  bool accepts_plaintext = false;
  bool needs_client_certificate = false;
  std::uint64_t data_bytes = 0;
  std::uint64_t free_bytes = 0;  ///< of the quota or of the disk, whichever is less
  Version cluster_version = 0;
};
[[nodiscard]] std::string encode_standby_setup(const StandbySetup& setup);
[[nodiscard]] std::optional<StandbySetup> decode_standby_setup(ByteView response);

/// The response: the state after the commands. It is linearizable.
struct StandbyStatus : store::StandbyState {
  std::int64_t revision = 0;
  std::int64_t compact_revision = 0;  ///< negative if there was no compaction
  bool is_over_quota = false;         ///< the store would refuse writes once the standby ends
};

[[nodiscard]] std::string encode_standby_request(std::span<const store::StandbyCommand> commands);
[[nodiscard]] Result<StandbyStatus> decode_standby_status(ByteView response);

class StandbyCalls {
 public:
  StandbyCalls(KvContext& context, service::RequestEngine& engine) : context_(context), engine_(engine) {}
  void serve(const Buffer& request, service::OperatorCall::Done done);

 private:
  struct Call {
    service::OperatorCall::Done done;
    std::size_t waiting = 0;
    service::Outcome outcome = service::Outcome::ok;  ///< the first failure of the engine
  };
  void on_response(std::uint64_t number, const service::Response& response);
  [[nodiscard]] Result<std::string> result_of(service::Outcome outcome) const;

  KvContext& context_;
  service::RequestEngine& engine_;
  std::map<std::uint64_t, Call> calls_;
  std::uint64_t last_call_ = 0;
};

}  // namespace quorate::etcd
