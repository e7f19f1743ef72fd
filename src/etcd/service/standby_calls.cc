#include "etcd/service/standby_calls.h"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <vector>

#include "codec/field_list.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::etcd {

using service::Outcome;

constexpr auto kSetupFields = [](auto& field, auto& setup) {
  field.in_order(setup.name, setup.advertised_urls, setup.listen_urls, setup.busy_urls, setup.errors,
                 setup.accepts_plaintext, setup.needs_client_certificate, setup.data_bytes, setup.free_bytes,
                 setup.cluster_version);
};
constexpr auto kStandbyStatusFields = []<class Reported>(auto& field, Reported& status) {
  std::conditional_t<std::is_const_v<Reported>, const store::StandbyState, store::StandbyState>& state = status;
  field.nested(1, state, store::encode_standby_state, store::decode_standby_state);
  field.if_set(2, status.revision);
  field.if_set(3, status.compact_revision);
  field(4, status.is_over_quota);
};
constexpr std::uint32_t kStandbyCommandField = 1;  // repeated; the only field of a request

std::string encode_standby_setup(const StandbySetup& setup) { return codec::encode_message(setup, kSetupFields); }

std::optional<StandbySetup> decode_standby_setup(ByteView response) {
  return codec::decode_message<StandbySetup>(response, kSetupFields);
}

std::string encode_standby_request(std::span<const store::StandbyCommand> commands) {
  codec::FieldWriter request;
  for (const store::StandbyCommand& command : commands) {
    request.bytes(kStandbyCommandField, encode_standby_command(command));
  }
  return request.take();
}

Result<StandbyStatus> decode_standby_status(ByteView response) {
  StandbyStatus status;
  if (!codec::decode_into(response, status, kStandbyStatusFields)) {
    return fail(ErrorCode::invalid, "the standby's response is malformed");
  }
  return status;
}

void StandbyCalls::serve(const Buffer& request, service::OperatorCall::Done done) {
  const store::StandbyState& state = context_.store->standby();
  std::vector<Buffer> commands;
  for (codec::FieldReader fields(request.view()); fields.next();) {
    const std::optional<store::StandbyCommand> command = store::decode_standby_command(fields.bytes());
    if (!command || state.phase == store::StandbyState::Phase::none || command->learner != state.learner) {
      done(fail(ErrorCode::foreign, "this cluster was not imported from the follower's seed"));
      return;
    }
    commands.push_back(request.slice_of(fields.bytes()));
  }
  const auto to = service::ResponseCallback::to<&StandbyCalls::on_response>(this, ++last_call_);
  calls_[last_call_] = {.done = std::move(done), .waiting = std::max<std::size_t>(commands.size(), 1)};
  if (commands.empty()) {
    engine_.barrier_read(service::RequestEngine::ReadConsistency::linearizable, Instant::max(), to);
  }
  constexpr std::uint8_t kKind = std::to_underlying(store::CommandKind::standby);
  for (Buffer& command : commands) {
    if (command.size() > context_.settings.max_request_bytes) {
      engine_.write_internal(kKind, std::move(command), to);  // etcd has accepted it, so no limit applies
    } else {
      engine_.write(kKind, std::move(command), Instant::max(), to);
    }
  }
}

void StandbyCalls::on_response(std::uint64_t number, const service::Response& response) {
  Call& call = calls_.at(number);
  if (call.outcome == Outcome::ok && response.outcome != Outcome::failed) {
    call.outcome = response.outcome;
  }
  if (--call.waiting == 0) {
    const Call ended = std::move(calls_.extract(number).mapped());
    ended.done(result_of(ended.outcome));
  }
}

Result<std::string> StandbyCalls::result_of(Outcome outcome) const {
  if (outcome != Outcome::ok) {
    const char* reason = "the standby has no leader, or is overloaded";
    if (outcome == Outcome::no_space) {
      reason = "the standby's disks are full";
    } else if (outcome == Outcome::corrupt) {
      reason = "the standby has the alarm CORRUPT";
    }
    return fail(ErrorCode::busy, reason);
  }
  const store::Store& store = *context_.store;
  const std::uint64_t quota = context_.settings.quota_bytes;
  const StandbyStatus status{store.standby(), store.revision(), store.compact_revision(),
                             quota != 0 && store.size_bytes() >= quota};
  return codec::encode_message(status, kStandbyStatusFields);
}

}  // namespace quorate::etcd
