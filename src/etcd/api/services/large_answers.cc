#include "etcd/api/services/large_answers.h"

#include <array>
#include <cstdint>
#include <utility>

#include "codec/writer.h"
#include "etcd/store/range_walk.h"
#include "etcd/store/validate.h"
#include "etcd/wire/request.h"

namespace quorate::etcd {
namespace {

constexpr std::uint8_t kRangeResponseTag = 0x0A;  // RangeStreamResponse.range_response

constexpr RpcStatus kAnswerTooLarge = {
    rpc::Code::resource_exhausted,
    "quorate: the answer is larger than 2147483647 bytes; read it in parts, with a limit"};
constexpr RpcStatus kTooMuchHeld = {
    rpc::Code::resource_exhausted,
    "quorate: the unread answers of this node exceed --max-client-memory-bytes; a write has still taken effect"};
constexpr RpcStatus kStateReplaced = {rpc::Code::unavailable,
                                      "quorate: a snapshot replaced the state that was being read; try again"};
constexpr RpcStatus kAnswerStalled = {rpc::Code::deadline_exceeded,
                                      "quorate: the client read nothing of the answer for 1 minute"};

}  // namespace

RpcStatus check_range_stream(ByteView request) {
  codec::RangeRequest range;
  if (kv::validate_range(request) != kv::Failure::none || !codec::read_request(request, range)) {
    return {};  // the service will refuse this invalid request, with the same error as for Range
  }
  const bool is_in_order =
      range.sort_order == codec::RangeRequest::none ||
      (range.sort_order == codec::RangeRequest::ascend && range.sort_target == codec::RangeRequest::by_key);
  if (!is_in_order) {
    return {rpc::Code::unimplemented, "RangeStream does not support custom sort orders"};
  }
  return kv::has_filters(range) ? RpcStatus{rpc::Code::unimplemented, "RangeStream does not support revision filters"}
                                : RpcStatus{};
}

LargeAnswers::~LargeAnswers() {
  while (!answers_.empty()) {
    erase(answers_.back());
  }
}

void LargeAnswers::reply(Request& request, const service::Answer& answer) {
  rpc::Call& call = request.call;
  const bool is_stream = call.method().server_streams;
  if (answer.long_reply == nullptr && !is_stream) {
    reply_with_body(request, answer);
    return;
  }
  const Buffer header = request.group.headers.header(answer.revision, answer.term);
  if (answer.long_reply == nullptr) {
    send_part(call, header, answer.body);
    request.finish({});
    return;
  }
  if (!is_stream) {
    const std::uint64_t size = header.size() + answer.long_reply->size_bytes();
    if (size > state::LongReply::kMaxBytes) {
      request.finish(kAnswerTooLarge);
      return;
    }
    api_.responder.begin_message(call, size);
    call.add_part(header);
  }
  call.owner = this;
  Answer& added = answers_.add(std::make_unique<Answer>(*this));
  added.number = ++last_number_;
  added.call = &call;
  added.reply = answer.long_reply;
  added.header = is_stream ? header : Buffer();
  count(added);
  resume(added);
}

void LargeAnswers::count(Answer& answer) {
  if (api_.config.client_memory != nullptr) {
    api_.config.client_memory->count(answer);
  }
}

/// The call may not end here, because its connection may be in the middle of a read.
void LargeAnswers::Answer::cut_off() {
  reply.reset();
  stall_timer.arm(owner.api_.clock.now());
}

void LargeAnswers::on_call_gone(rpc::Call& call) { erase(*answers_.find(&Answer::call, &call)); }

void LargeAnswers::shut_down() {
  while (!answers_.empty()) {
    finish(answers_.back(), kStopped);
  }
}

void LargeAnswers::resume(Answer& answer) {
  if (answer.reply == nullptr) {
    answer.stall_timer.arm(api_.clock.now());
    return;
  }
  const std::uint64_t number = answer.number;
  while (answer.made_bytes < answer.reply->size_bytes()) {
    if (answer.call->unsent_bytes() > kMaxUnsentBytes) {
      if (!answer.stall_timer.is_armed()) {
        answer.stall_timer.arm(api_.clock.now() + kStallTimeout);
      }
      return;
    }
    Buffer piece;
    if (answer.reply->read(piece, Callback<>::to<&LargeAnswers::on_read>(this, number)) == state::Execution::pending) {
      return;
    }
    if (answer.reply->is_lost()) {
      finish(answer, kStateReplaced);
      return;
    }
    send(answer, std::move(piece));
  }
  finish(answer, {});
}

void LargeAnswers::send(Answer& answer, Buffer piece) {
  answer.made_bytes += piece.size();
  if (answer.header.empty()) {
    answer.call->add_part(std::move(piece));
  } else {
    const bool is_last = answer.made_bytes == answer.reply->size_bytes();
    send_part(*answer.call, is_last ? answer.header : Buffer(), piece);
  }
}

void LargeAnswers::send_part(rpc::Call& call, const Buffer& header, const Buffer& fields) {
  codec::Writer front;
  front.u8(kRangeResponseTag);
  front.varint(header.size() + fields.size());
  const std::array<Buffer, 3> parts = {front.take_buffer(), header, fields};
  api_.responder.send(call, parts);
}

void LargeAnswers::on_read(std::uint64_t number) {
  if (Answer* answer = answers_.find(&Answer::number, number); answer != nullptr) {
    resume(*answer);
  }
}

void LargeAnswers::on_writable(rpc::Call& call) {
  Answer& answer = *answers_.find(&Answer::call, &call);
  answer.stall_timer.cancel();
  resume(answer);
}

void LargeAnswers::Answer::on_stalled(std::uint64_t) {
  owner.finish(*this, reply == nullptr ? kTooMuchHeld : kAnswerStalled);
}

void LargeAnswers::finish(Answer& answer, RpcStatus status) {
  rpc::Call& call = *answer.call;
  erase(answer);
  api_.responder.finish(call, status, api_.responder.age_of(call));
}

void LargeAnswers::erase(Answer& answer) {
  answer.reply.reset();
  count(answer);
  answers_.remove(answer);
}

}  // namespace quorate::etcd
