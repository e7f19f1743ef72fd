// The response of a call: its place in the order, its headers and its trailers.

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text.h"
#include "net/rpc/http2/outbound_flow.h"

namespace quorate::rpc {
namespace {

/// A field whose bytes outlive the session, so nghttp2 need not copy them.
nghttp2_nv field(std::string_view name, std::string_view value, std::uint8_t flags = 0) {
  // nghttp2 only reads the bytes, although its type is not const.
  auto bytes = [](std::string_view text) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(),
          static_cast<std::uint8_t>(NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE | flags)};
}

/// A field with a one-off value. nghttp2 copies the value, and does not add it to the HPACK table.
nghttp2_nv text_field(std::string_view name, std::string_view value) {
  nghttp2_nv result = field(name, value);
  result.flags = NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_INDEX;
  return result;
}

std::string_view digits(Code code) {
  constexpr std::array<std::string_view, 17> kDigits = {"0", "1",  "2",  "3",  "4",  "5",  "6",  "7", "8",
                                                        "9", "10", "11", "12", "13", "14", "15", "16"};
  return kDigits[static_cast<std::size_t>(code)];
}

nghttp2_nv copied_field(const std::string& name, const std::string& value) {
  auto bytes = [](const std::string& text) {  // nghttp2 only reads the bytes, although its type is not const
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

}  // namespace

void OutboundFlow::enqueue(ServerCall& call, ResponseQueue::Piece piece) {
  if (memory_ != nullptr) {
    piece.shared = memory_->shared().add(piece.bytes);
  }
  shared_total_ += piece.shared_size();
  queued_total_ += piece.size();
  call.queue.push(std::move(piece));
}

// Nothing overtakes bytes that are already in the kernel, which accepts several MiB. So its queue is limited once a
// large response shares the connection with a bidirectional stream, as Kubernetes' lists and watches do.
void OutboundFlow::keep_kernel_queue_short(const ServerCall& call) {
  constexpr std::size_t kKernelQueueBytes = 512U << 10;
  if (call.method().client_streams && call.method().server_streams) {
    has_served_bidi_stream_ = true;
    return;
  }
  const bool delays_streams = has_served_bidi_stream_ && call.queue.size_bytes() > kResumeBelowBytes;
  if (delays_streams && !std::exchange(is_kernel_queue_limited_, true)) {
    output_.limit_kernel_queue(kKernelQueueBytes);
  }
}

// Sets the priority of the call's stream. Responses are sent round-robin, one frame each, so that a small one does not
// wait for a large one. Bidirectional streams (watch events, lease renewals) go first, unless the client reads them too
// slowly: they would then starve the other responses.
void OutboundFlow::choose_priority(ServerCall& call) {
  keep_kernel_queue_short(call);
  const bool goes_first =
      call.method().client_streams && call.method().server_streams && call.queue.size_bytes() <= kResumeBelowBytes;
  const ResponseState::Priority priority =
      goes_first ? ResponseState::Priority::first : ResponseState::Priority::normal;
  if (std::exchange(call.response.priority, priority) == priority) {
    return;
  }
  constexpr std::uint32_t kFirst = NGHTTP2_EXTPRI_URGENCY_HIGH;
  constexpr std::uint32_t kDefault = NGHTTP2_EXTPRI_DEFAULT_URGENCY;
  const nghttp2_extpri place = {.urgency = goes_first ? kFirst : kDefault, .inc = 1};
  nghttp2_session_change_extpri_stream_priority(framing_.nghttp2(), call.stream(), &place, 1);
}

void OutboundFlow::begin_response(ServerCall& call) {
  call.response.stage = ResponseState::Stage::sending;
  const std::array<nghttp2_nv, 2> headers = {field(":status", "200"), field("content-type", "application/grpc")};
  submit_with_body(call, headers);
}

void OutboundFlow::resume_if_deferred(ServerCall& call) {
  if (call.response.stage == ResponseState::Stage::deferred) {
    call.response.stage = ResponseState::Stage::sending;
    nghttp2_session_resume_data(framing_.nghttp2(), call.stream());
  }
}

void OutboundFlow::submit_with_body(ServerCall& call, std::span<const nghttp2_nv> headers) {
  nghttp2_data_provider body;
  body.source.ptr = &call;
  body.read_callback = [](nghttp2_session*, std::int32_t, std::uint8_t*, std::size_t room, std::uint32_t* flags,
                          nghttp2_data_source* source, void*) {
    ServerCall& responding = *static_cast<ServerCall*>(source->ptr);
    return responding.outbound().read_response(responding, room, *flags);
  };
  nghttp2_submit_response(framing_.nghttp2(), call.stream(), headers.data(), headers.size(), &body);
}

void OutboundFlow::submit_trailers(ServerCall& call) {
  const std::array<nghttp2_nv, 2> trailers = {field("grpc-status", digits(call.response.code)),
                                              text_field("grpc-message", call.response.text)};
  nghttp2_submit_trailer(framing_.nghttp2(), call.stream(), trailers.data(), call.response.text.empty() ? 1 : 2);
}

void OutboundFlow::submit_trailers_only(ServerCall& call) {
  call.response.stage = ResponseState::Stage::sending;
  const std::array<nghttp2_nv, 4> headers = {field(":status", "200"), field("content-type", "application/grpc"),
                                             field("grpc-status", digits(call.response.code)),
                                             text_field("grpc-message", call.response.text)};
  nghttp2_submit_response(framing_.nghttp2(), call.stream(), headers.data(), call.response.text.empty() ? 3 : 4,
                          nullptr);
}

void OutboundFlow::submit_http_error(ServerCall& call, std::string_view status, Code code, std::string_view text) {
  call.response.stage = ResponseState::Stage::sending;
  call.response.end = ResponseState::End::finished;
  const std::array<nghttp2_nv, 4> headers = {field(":status", status), field("content-type", "application/grpc"),
                                             field("grpc-status", digits(code)), field("grpc-message", text)};
  nghttp2_submit_response(framing_.nghttp2(), call.stream(), headers.data(), headers.size(), nullptr);
}

void OutboundFlow::message_queued(ServerCall& call) {
  if (call.method().server_streams) {
    part_queued(call);
  } else {
    call.response.progressed = framing_.now();  // only note the progress: a unary response is not sent until finish()
  }
}

void OutboundFlow::part_queued(ServerCall& call) {
  call.response.progressed = framing_.now();
  choose_priority(call);
  if (call.response.stage == ResponseState::Stage::unsubmitted) {
    begin_response(call);
  } else {
    resume_if_deferred(call);
  }
  framing_.request_flush();
}

void OutboundFlow::call_finished(ServerCall& call) {
  call.response.progressed = framing_.now();
  if (framing_.is_broken()) {
    return;
  }
  if (call.response.end == ResponseState::End::refused) {
    framing_.reset(call.stream(), NGHTTP2_REFUSED_STREAM);
  } else if (call.response.missing_bytes > 0) {  // the message is incomplete, so sending a status would be invalid
    framing_.reset(call.stream(), NGHTTP2_INTERNAL_ERROR);
  } else if (call.response.stage != ResponseState::Stage::unsubmitted) {
    resume_if_deferred(call);
  } else if (call.queue.size_bytes() > 0) {
    choose_priority(call);
    begin_response(call);
  } else {
    submit_trailers_only(call);
  }
  framing_.request_flush();
}

ssize_t OutboundFlow::read_response(ServerCall& call, std::size_t room, std::uint32_t& flags) {
  const std::size_t size = std::min(room, call.queue.size_bytes());
  if (size == 0 && !call.is_finished()) {
    call.response.stage = ResponseState::Stage::deferred;
    return NGHTTP2_ERR_DEFERRED;
  }
  flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  if (call.is_finished() && size == call.queue.size_bytes()) {
    flags |= NGHTTP2_DATA_FLAG_EOF;
    if (call.http == nullptr) {
      flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      submit_trailers(call);
    }
  }
  return static_cast<ssize_t>(size);
}

// ---- HTTP requests that are not gRPC calls

void OutboundFlow::begin_http_response(ServerCall& call, const HttpResponse& head) {
  call.response.stage = ResponseState::Stage::sending;
  std::vector<std::pair<std::string, std::string>> fields = {{":status", std::to_string(head.status)},
                                                             {"content-type", head.content_type}};
  for (const auto& [name, value] : head.headers) {
    fields.emplace_back(lower_case(name), value);
  }
  std::vector<nghttp2_nv> headers;
  for (const auto& [name, value] : fields) {
    headers.push_back(copied_field(name, value));
  }
  submit_with_body(call, headers);
  framing_.request_flush();
}

void OutboundFlow::add_to_http_response(ServerCall& call, std::string chunk) {
  if (chunk.empty() || call.headers.http_method() == "HEAD") {
    return;
  }
  enqueue(call, {.bytes = Buffer::adopt(std::move(chunk))});
  part_queued(call);
}

void OutboundFlow::abort(ServerCall& call) {
  call.response.end = ResponseState::End::finished;
  if (!framing_.is_broken()) {
    framing_.reset(call.stream(), NGHTTP2_INTERNAL_ERROR);
    framing_.request_flush();
  }
}

}  // namespace quorate::rpc
