#include "etcd/api/services/large_responses.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "codec/writer.h"
#include "etcd/store/range_scan.h"
#include "etcd/store/validate.h"
#include "etcd/wire/request.h"

namespace quorate::etcd {
namespace {

constexpr std::uint64_t kUsualChunkBytes = 1U << 20;
constexpr std::uint8_t kRangeResponseTag = 0x0A;  // RangeStreamResponse.range_response

constexpr RpcStatus kResponseTooLarge = {
    rpc::Code::resource_exhausted,
    "quorate: the response is larger than 2147483647 bytes; read it in pages, with a limit"};
constexpr RpcStatus kTooMuchHeld = {
    rpc::Code::resource_exhausted,
    "quorate: the unread responses on this node exceed --max-client-memory-bytes; a write has still taken effect"};
constexpr RpcStatus kStateReplaced = {rpc::Code::unavailable,
                                      "quorate: a snapshot replaced the state that was being read; try again"};
constexpr RpcStatus kResponseStalled = {rpc::Code::deadline_exceeded,
                                        "quorate: the client has not read the response for 1 minute"};

}  // namespace

RpcStatus check_range_stream(ByteView request) {
  wire::RangeRequest range;
  if (store::validate_range(request) != store::Failure::none || !wire::read_request(request, range)) {
    return {};  // the service will reject this invalid request with the same error as for Range
  }
  const bool is_in_order =
      range.sort_order == wire::RangeRequest::none ||
      (range.sort_order == wire::RangeRequest::ascend && range.sort_target == wire::RangeRequest::by_key);
  if (!is_in_order) {
    return {rpc::Code::unimplemented, "RangeStream does not support custom sort orders"};
  }
  return store::has_filters(range)
             ? RpcStatus{rpc::Code::unimplemented, "RangeStream does not support revision filters"}
             : RpcStatus{};
}

void LargeResponses::reply(Request& request, const service::Response& response) {
  rpc::Call& call = request.call;
  const bool is_stream = call.method().server_streams;
  if (response.streamed_reply == nullptr && !is_stream) {
    reply_with_body(request, response);
    return;
  }
  const Buffer header = request.group.header(response.revision);
  if (response.streamed_reply == nullptr) {
    send_part(call, header, response.body);
    request.finish({});
    return;
  }
  if (!is_stream) {
    const std::uint64_t size = header.size() + response.streamed_reply->size_bytes();
    if (size > group::StreamedReply::kMaxBytes) {
      request.finish(kResponseTooLarge);
      return;
    }
    api_.responder.begin_message(call, size);
    call.add_part(header);
  }
  call.owner = this;
  Response& added = responses_.add(std::make_unique<Response>(*this, call));
  added.number = ++last_number_;
  added.reply = response.streamed_reply;
  added.group = &request.group;
  added.revision = response.revision;
  added.request_permit = std::move(request.grant.permit);
  added.user = user_name_of(request.client, call);
  added.held.set(added.reply->held_bytes());
  resume(added);
}

void LargeResponses::on_call_gone(rpc::Call& call) { responses_.remove(*responses_.find(&Response::call, &call)); }

void LargeResponses::shut_down() {
  while (!responses_.empty()) {
    finish(responses_.back(), kStopped);
  }
}

void LargeResponses::resume(Response& response) {
  const std::uint64_t number = response.number;
  while (response.made_bytes < response.reply->size_bytes()) {
    if (!reserve_chunk(response) || !admit_chunk(response)) {
      return;
    }
    Buffer chunk;
    if (response.reply->read(chunk, Callback<>::to<&LargeResponses::on_read>(this, number)) ==
        group::WorkStatus::pending) {
      return;
    }
    if (response.reply->is_lost()) {
      finish(response, kStateReplaced);
      return;
    }
    response.chunk_grant = {};
    send(response, std::move(chunk));
    response.next_chunk.set(0);
    response.held.set(response.reply->held_bytes());
  }
  finish(response, {});
}

bool LargeResponses::reserve_chunk(Response& response) {
  if (response.next_chunk.bytes() > 0) {
    return true;
  }
  if (const std::size_t unsent_bytes = response.call->unsent_bytes(); unsent_bytes > kMaxUnsentBytes) {
    if (!response.stall_timer.is_armed()) {
      response.stalled_since = api_.clock.now();
      response.unsent_bytes = unsent_bytes;
      response.stall_timer.arm(response.stalled_since + kStallCheck);
    }
    return false;
  }
  response.stall_timer.cancel();
  const std::uint64_t bytes = std::min(response.reply->size_bytes() - response.made_bytes, kUsualChunkBytes);
  if (bytes > admission::kSmallMessageBytes && !response.room.admits(bytes)) {
    return false;
  }
  response.next_chunk.set(bytes);
  return true;
}

bool LargeResponses::admit_chunk(Response& response) {
  admission::Admission* const admission = api_.config.admission;
  if (admission != nullptr && !response.chunk_grant && !response.waiter.is_waiting()) {
    constexpr admission::Admission::Demand kChunk{admission::Admission::Kind::chunk,
                                                  admission::cost_of({.read_bytes = kUsualChunkBytes})};
    const admission::Admission::Client client{response.user, response.call->remote()};
    response.chunk_grant = admission->try_admit(client, kChunk);
    if (!response.chunk_grant) {
      admission->enqueue(client, kChunk, response.waiter,
                         Callback<admission::Admission::Grant>::to<&Response::on_admitted>(&response));
    }
  }
  return !response.waiter.is_waiting();
}

void LargeResponses::Response::on_admitted(std::uint64_t, admission::Admission::Grant grant) {
  chunk_grant = std::move(grant);
  owner.resume(*this);
}

void LargeResponses::send(Response& response, Buffer chunk) {
  response.made_bytes += chunk.size();
  if (!response.call->method().server_streams) {
    response.call->add_part(std::move(chunk));
  } else {
    const bool is_last = response.made_bytes == response.reply->size_bytes();
    send_part(*response.call, is_last ? response.group->header(response.revision) : Buffer(), chunk);
  }
}

void LargeResponses::send_part(rpc::Call& call, const Buffer& header, const Buffer& fields) {
  codec::Writer front;
  front.u8(kRangeResponseTag);
  front.varint(header.size() + fields.size());
  const std::array<Buffer, 3> parts = {front.take_buffer(), header, fields};
  api_.responder.send(call, parts);
}

void LargeResponses::on_read(std::uint64_t number) {
  if (Response* response = responses_.find(&Response::number, number); response != nullptr) {
    resume(*response);
  }
}

void LargeResponses::on_writable(rpc::Call& call) {
  Response& response = *responses_.find(&Response::call, &call);
  response.stall_timer.cancel();
  resume(response);
}

void LargeResponses::Response::on_stalled(std::uint64_t) {
  const rpc::ClientMemory* memory = owner.api_.config.client_memory;
  const bool blocks_others = memory != nullptr && held.bytes() > kMaxUnsentBytes &&
                             memory->is_short(Account::reserved) && memory->waiter_count() > 0;
  const bool has_read = call->unsent_bytes() < unsent_bytes;
  const Instant now = owner.api_.clock.now();
  if (now - stalled_since >= kStallTimeout) {
    owner.finish(*this, kResponseStalled);
  } else if (blocks_others && !has_read) {
    owner.finish(*this, kTooMuchHeld);
  } else {
    unsent_bytes = call->unsent_bytes();
    stall_timer.arm(now + kStallCheck);
  }
}

void LargeResponses::finish(Response& response, RpcStatus status) {
  rpc::Call& call = *response.call;
  responses_.remove(response);
  api_.responder.finish(call, status, api_.responder.age_of(call));
}

}  // namespace quorate::etcd
