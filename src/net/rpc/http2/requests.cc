// The frames of a request: validates them and delivers them to the handler, or refuses the call.

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "net/rpc/http2/inbound_flow.h"
#include "net/rpc/request_buffer.h"

namespace quorate::rpc {
namespace {

// Extra time after a call's deadline, so that the handler can respond before the session ends the call.
constexpr Duration kDeadlineGrace = std::chrono::seconds(1);

}  // namespace

bool InboundFlow::handle_header(ServerCall& call, bool is_trailer, std::string_view name, std::string_view value) {
  if (!call.headers.count(name, value, limits_.max_header_bytes)) {
    memory_.recount(call);
    return false;
  }
  if (!is_trailer) {
    call.headers.add(name, value, handler_, framing_.now());
  }
  return true;
}

void InboundFlow::frame_received(ServerCall& call, const nghttp2_frame& frame) {
  const bool ends_stream = (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  if (frame.hd.type == NGHTTP2_HEADERS) {
    memory_.recount(call);
    const bool is_trailers = frame.headers.cat != NGHTTP2_HCAT_REQUEST;
    const bool has_early_trailers = is_trailers && !ends_stream;
    if (!call.headers.check().is_valid_call() || has_early_trailers) {
      framing_.reset(call.stream(), NGHTTP2_PROTOCOL_ERROR);  // nghttp2 delivers no further frames of that stream
      return;
    }
    if (!is_trailers) {
      headers_complete(call);
    }
  }
  if (ends_stream) {
    request_ended(call);
  }
}

void InboundFlow::headers_complete(ServerCall& call) {
  call.headers.check().end_block();
  if (framing_.is_after_goaway(call.stream())) {
    framing_.reset(call.stream(), NGHTTP2_REFUSED_STREAM);
    return;
  }
  if (call.headers.method() == nullptr && !call.headers.has_grpc_content_type()) {
    begin_exchange(call);
    return;
  }
  if (call.headers.http_method() != "POST") {
    outbound_.submit_http_error(call, "405", Code::internal, "quorate: gRPC calls are POST requests");
    return;
  }
  if (!call.headers.has_grpc_content_type()) {
    outbound_.submit_http_error(call, "415", Code::unknown, "invalid gRPC request content-type");
    return;
  }
  if (!call.headers.deadline()) {
    refuse(call, Code::internal, "malformed grpc-timeout");
    return;
  }
  if (call.headers.method() == nullptr) {
    refuse_unknown(call);
    return;
  }
  if (!refuse_if_full(call, /*lasts=*/!call.is_short_lived())) {
    begin_or_wait(call);
  }
}

void InboundFlow::handle_data(ServerCall& call, ByteView bytes) {
  const std::size_t size = bytes.size();
  if (call.http != nullptr) {
    handle_body(call, bytes);
    consume(call, size);
    return;
  }
  const ByteView left = deliver_messages(call, bytes);
  call.held.append(left);
  consume(call, size - left.size());
  if (call.delivery.waits_for_slot()) {
    lend_window(call);
  }
  memory_.recount(call);
  if (!left.empty()) {
    refuse_large_if_full(call);
  }
}

ByteView InboundFlow::deliver_messages(ServerCall& call, ByteView bytes) {
  const auto takes_messages = [&] {
    return call.delivery.is_dispatched() && !call.is_finished() && !call.delivery.is_held();
  };
  while (!bytes.empty() && takes_messages()) {
    if (call.delivery.stage == Delivery::Stage::has_message && !call.method().client_streams) {
      return {};  // a unary call has one message; further bytes are ignored
    }
    if (hold_back_unread(call) || (call.reader.is_in_compressed() && hold_back_compressed(call))) {
      break;
    }
    const bool was_at_boundary = call.reader.at_boundary();
    const std::size_t kept_before = call.charge.kept_bytes;
    Buffer message;
    const MessageReader::Event event = read_message(call, bytes, message);
    if (event == MessageReader::Event::needs_more) {
      if (was_at_boundary) {
        call.delivery.waits_since = framing_.now();
      }
      memory_.reserve_if_large(call);
      refuse_large_if_full(call);
      continue;
    }
    if (event != MessageReader::Event::message) {
      refuse_message(call, event);
      break;
    }
    if (call.method().is_long_lived) {
      call.charge.kept_bytes += message.size();
    }
    if (call.is_short_lived()) {
      call.charge.passed_bytes = message.size();
    } else {
      memory_.end_reservation(call);  // others must not wait for a call that may last indefinitely
    }
    if (call.charge.kept_bytes > kept_before && refuse_large_if_full(call)) {
      break;
    }
    call.delivery.stage = Delivery::Stage::has_message;
    handler_.on_message(call, std::move(message));
  }
  return call.delivery.is_held() && !call.is_finished() ? bytes : ByteView();
}

MessageReader::Event InboundFlow::read_message(ServerCall& call, ByteView& bytes, Buffer& message) {
  using Event = MessageReader::Event;
  MessageReader& reader = call.reader;
  const bool decompresses = reader.is_in_compressed();
  const Event event = decompresses ? reader.decompress(bytes, limits_.max_message_bytes, decompression_budget_, message)
                                   : reader.next(bytes, limits_.max_message_bytes, message);
  if (decompresses && event == Event::message) {
    count_decompressed(call, message.size());
  }
  return event == Event::compressed && call.headers.encoding() == "gzip" ? Event::needs_more : event;
}

void InboundFlow::request_ended(ServerCall& call) {
  call.delivery.is_half_closed = true;
  if (call.http != nullptr) {
    exchange_ended(call);
    return;
  }
  if (!call.delivery.is_dispatched() || call.is_finished() || call.delivery.is_held()) {
    return;  // a paused call gets the half-close later, after its buffered messages
  }
  if (!call.reader.at_boundary()) {
    refuse(call, Code::internal, "unexpected EOF");
  } else if (call.method().client_streams) {
    handler_.on_half_close(call);
  } else if (call.delivery.stage == Delivery::Stage::awaits_message) {
    refuse(call, Code::internal, "grpc: the request ended without a message");
  }
}

// ---- HTTP requests that are not gRPC calls

void InboundFlow::begin_exchange(ServerCall& call) {
  HttpRequest request = call.headers.take_http_request();
  request.is_encrypted = output_.is_encrypted();
  request.certificate_name = output_.certificate_name();
  request.remote = output_.remote();
  if (!call.headers.check().is_valid_request(request)) {
    framing_.reset(call.stream(), NGHTTP2_PROTOCOL_ERROR);
    return;
  }
  call.headers.accept_as_http();
  call.http = std::make_shared<Http2Exchange>(call);
  call.http->request = std::move(request);
  refuse_if_full(call);
}

void InboundFlow::handle_body(ServerCall& call, ByteView bytes) {
  std::string& body = call.http->request.body;
  if (call.is_finished()) {
    return;  // the request was refused
  }
  if (body.size() + bytes.size() > limits_.max_http_body_bytes) {
    std::string().swap(body);
    memory_.recount(call);
    call.http->respond({.status = 413, .body = "Content Too Large\n"});
    return;
  }
  append_to_request(body, bytes, limits_.max_http_body_bytes);
  memory_.reserve_if_large(call);
  refuse_large_if_full(call);
}

void InboundFlow::exchange_ended(ServerCall& call) {
  if (call.is_finished()) {
    return;
  }
  if (has_announced_length(call.http->request)) {
    begin_or_wait(call);
  } else {
    framing_.reset(call.stream(), NGHTTP2_PROTOCOL_ERROR);
  }
}

void InboundFlow::pass_request(ServerCall& call) {
  const std::shared_ptr<Http2Exchange> exchange = call.http;
  call.charge.passed_bytes = exchange->request.body.size();
  http_.on_request(std::exchange(exchange->request, {}), exchange);
}

// ---- refusals

void InboundFlow::refuse(ServerCall& call, Code code, std::string_view text) {
  const Delivery before = call.delivery;
  call.delivery.stage = Delivery::Stage::refused;
  if (before.is_dispatched()) {
    handler_.on_call_gone(call);
  } else if (before.waits_for_slot()) {
    waiting_.erase(call.stream());
  }
  call.reader.reset();  // free the buffer now: the call exists until its client reads the refusal
  memory_.recount(call);
  call.finish(code, text);
}

void InboundFlow::refuse_message(ServerCall& call, MessageReader::Event reason) {
  if (reason == MessageReader::Event::too_large) {
    refuse(call, Code::resource_exhausted,
           "grpc: received message larger than max (" + std::to_string(call.reader.length()) + " vs. " +
               std::to_string(limits_.max_message_bytes) + ")");
  } else if (reason == MessageReader::Event::decompressed_too_large) {
    refuse(call, Code::resource_exhausted,
           "grpc: received message after decompression larger than max " + std::to_string(limits_.max_message_bytes));
  } else if (reason == MessageReader::Event::bad_gzip) {
    refuse(call, Code::internal, "grpc: failed to decompress the received message: it is not valid gzip");
  } else if (reason == MessageReader::Event::bad_flag) {
    refuse(call, Code::internal, "grpc: received unexpected payload format " + std::to_string(call.reader.flag()));
  } else if (call.headers.encoding().empty()) {
    refuse(call, Code::internal, "grpc: compressed flag set with identity or empty encoding");
  } else {
    refuse(call, Code::unimplemented,
           "grpc: Decompressor is not installed for grpc-encoding \"" + call.headers.encoding() + "\"");
  }
}

void InboundFlow::refuse_unknown(ServerCall& call) {
  std::string_view path = call.headers.unknown_path();
  if (path.starts_with('/')) {
    path.remove_prefix(1);
  }
  const std::size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) {
    refuse(call, Code::unimplemented, "malformed method name: \"" + call.headers.unknown_path() + "\"");
    return;
  }
  const std::string service(path.substr(0, slash));
  const std::string name(path.substr(slash + 1));
  refuse(
      call, Code::unimplemented,
      handler_.serves(service) ? "unknown method " + name + " for service " + service : "unknown service " + service);
}

bool InboundFlow::refuse_if_full(ServerCall& call, bool lasts) {
  const std::string text = memory_.memory_refusal(lasts);
  if (text.empty()) {
    return false;
  }
  if (call.http == nullptr) {
    refuse(call, Code::resource_exhausted, text);
    return true;
  }
  std::string().swap(call.http->request.body);
  memory_.recount(call);
  call.http->respond({.status = 503, .body = text + "\n"});
  return true;
}

bool InboundFlow::refuse_large_if_full(ServerCall& call) {
  memory_.recount(call);
  return call.request_bytes() > call.charge.reserved_bytes + admission::kSmallMessageBytes && refuse_if_full(call);
}

void InboundFlow::check_call(ServerCall& call) {
  if (call.is_finished()) {
    return;
  }
  const bool is_late = call.waits_for_client() && framing_.now() - call.delivery.waits_since > limits_.message_timeout;
  if (call.http != nullptr && is_late) {
    call.http->respond({.status = 408, .body = "Request Timeout\n"});
    return;
  }
  if (!call.delivery.is_dispatched()) {
    return;
  }
  if (call.deadline() != Instant::max() && framing_.now() - call.deadline() >= kDeadlineGrace) {
    refuse(call, Code::deadline_exceeded, "context deadline exceeded");
  } else if (is_late) {
    refuse(call, Code::deadline_exceeded, "quorate: the request's message did not arrive in time");
  }
}

}  // namespace quorate::rpc
