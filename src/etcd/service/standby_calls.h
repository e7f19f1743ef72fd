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

#include "etcd/service/kv_context.h"
#include "etcd/store/standby.h"
#include "service/operator_call.h"
#include "service/request_engine.h"

namespace quorate::etcd {

inline constexpr std::string_view kStandbyCall = "etcd/standby";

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
