#include "etcd/api/services/keep_alive_stream.h"

#include <array>

#include "base/assert.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "etcd/wire/field_numbers.h"

namespace quorate::etcd {

KeepAliveStream::~KeepAliveStream() {
  for (const Waiting& waiting : waiting_) {
    if (!waiting.response.has_value()) {
      group_.service->abandon(waiting.ticket);
    }
  }
}

void KeepAliveStream::on_message(rpc::Call&, Buffer message) { renew(std::move(message), {}); }

void KeepAliveStream::on_admitted(std::uint64_t, admission::Admission::Grant grant) {
  call_.resume_messages();
  renew(std::exchange(queued_, {}), std::move(grant));
}

void KeepAliveStream::renew(Buffer message, admission::Admission::Grant grant) {
  const Authentication authentication = identify(api_, call_, group_);
  if (api_.auditor != nullptr) {
    api_.auditor->on_request(call_, authentication.client);
  }
  if (authentication.refusal.code != rpc::Code::ok) {
    // A member that is behind may not know the token yet.
    api_.responder.sends_clients_away() ? send_client_away() : finish(authentication.refusal);
    return;
  }
  if (admission::Admission* const admission = api_.config.admission; admission != nullptr && !grant) {
    const admission::UsageSource source{kUsageName, user_name_of(authentication.client, call_), call_.remote(), {}};
    admission->usage.count(1, admission::kCostOfRead, message.size(), [&source] { return source; });
    constexpr admission::Admission::Demand kRenewal{admission::Admission::Kind::renewal, admission::kCostOfRead};
    const admission::Admission::Client client{source.user, source.connection};
    grant = admission->try_admit(client, kRenewal);
    if (!grant) {
      std::int64_t lease = 0;
      if (!codec::read_fields<wire::numbers::LeaseKeepAliveRequest::kId>(message.view(), lease)) {
        finish(kMalformed);
        return;
      }
      queued_ = Buffer::adopt(codec::FieldWriter()
                                  .number(wire::numbers::LeaseKeepAliveRequest::kId, static_cast<std::uint64_t>(lease))
                                  .take());  // without any padding
      call_.pause_messages();
      admission->enqueue(client, kRenewal, waiter_,
                         Callback<admission::Admission::Grant>::to<&KeepAliveStream::on_admitted>(this));
      return;
    }
  }
  const std::uint64_t number = first_number_ + waiting_.size();
  waiting_.push_back({.grant = std::move(grant)});
  waiting_.back().ticket =
      group_.service->lease_keep_alive(std::move(message), authentication.client,
                                       service::ResponseCallback::to<&KeepAliveStream::on_response>(this, number));
  if (waiting_.size() >= api_.config.max_waiting_keep_alives) {
    call_.pause_messages();
  }
}

void KeepAliveStream::on_half_close(rpc::Call&) {
  is_half_closed_ = true;
  if (is_idle()) {
    finish({});
  }
}

void KeepAliveStream::on_response(std::uint64_t number, const service::Response& response) {
  QUORATE_ASSERT(number >= first_number_ && number - first_number_ < waiting_.size(), "the request is pending", number,
                 first_number_, waiting_.size());
  waiting_[number - first_number_].response = response;
  while (!waiting_.empty() && waiting_.front().response.has_value()) {
    const service::Response next = *waiting_.front().response;
    waiting_.pop_front();
    ++first_number_;
    if (next.outcome != service::Outcome::ok) {
      finish(api_.responder.status_for(call_, next));
      return;
    }
    const std::array<Buffer, 2> parts = {group_.header(next.revision), next.body};
    api_.responder.send(call_, parts);
  }
  if (waiting_.size() <= api_.config.max_waiting_keep_alives / 2 && !waiter_.is_waiting()) {
    call_.resume_messages();
  }
  if (is_idle() && (is_half_closed_ || streams_.is_draining())) {
    finish(is_half_closed_ ? RpcStatus{} : kStopped);
  }
}

}  // namespace quorate::etcd
