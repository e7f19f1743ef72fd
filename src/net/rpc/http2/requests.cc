// The frames of a request: validates them and delivers them to the handler, or refuses the call.

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "net/rpc/http2/inbound_flow.h"
#include "net/rpc/request_buffer.h"

namespace quorate::rpc {
namespace {

constexpr std::size_t kHeaderFieldOverhead = 32;  // RFC 9113, 6.5.2: SETTINGS_MAX_HEADER_LIST_SIZE
// Extra time after a call's deadline, so that the handler can respond before the session ends the call.
constexpr Duration kDeadlineGrace = std::chrono::seconds(1);

}  // namespace

bool InboundFlow::handle_header(ServerCall& call, bool is_trailer, std::string_view name, std::string_view value) {
  call.header_bytes_ += name.size() + value.size() + kHeaderFieldOverhead;
  if (call.header_bytes_ > limits_.max_header_bytes) {
    memory_.recount(call);
    return false;
  }
  call.fields_.add(name, value);
  if (!is_trailer) {
    call.handle_header(name, value, handler_, framing_.now());
  }
  return true;
}

void InboundFlow::frame_received(ServerCall& call, const nghttp2_frame& frame) {
  const bool ends_stream = (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  if (frame.hd.type == NGHTTP2_HEADERS) {
    memory_.recount(call);
    const bool is_trailers = frame.headers.cat != NGHTTP2_HCAT_REQUEST;
    const bool has_early_trailers = is_trailers && !ends_stream;
    if (!call.fields_.is_valid_call() || has_early_trailers) {
      framing_.reset(call.stream_, NGHTTP2_PROTOCOL_ERROR);  // nghttp2 delivers no further frames of that stream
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
  call.fields_.end_block();
  if (framing_.is_after_goaway(call.stream_)) {
    framing_.reset(call.stream_, NGHTTP2_REFUSED_STREAM);
    return;
  }
  if (call.method_ == nullptr && !call.is_grpc_) {
    begin_exchange(call);
    return;
  }
  if (!call.is_post_) {
    outbound_.submit_http_error(call, "405", Code::internal, "quorate: gRPC calls are POST requests");
    return;
  }
  if (!call.is_grpc_) {
    outbound_.submit_http_error(call, "415", Code::unknown, "invalid gRPC request content-type");
    return;
  }
  if (call.has_bad_timeout_) {
    refuse(call, Code::internal, "malformed grpc-timeout");
    return;
  }
  if (call.method_ == nullptr) {
    refuse_unknown(call);
    return;
  }
  if (!refuse_if_full(call, /*lasts=*/!call.is_short_lived())) {
    begin_or_wait(call);
  }
}

void InboundFlow::handle_data(ServerCall& call, ByteView bytes) {
  const std::size_t size = bytes.size();
  if (call.http_ != nullptr) {
    handle_body(call, bytes);
    consume(call, size);
    return;
  }
  const ByteView left = deliver_messages(call, bytes);
  call.held_.append(left);
  consume(call, size - left.size());
  if (call.waits_for_slot_) {
    lend_window(call);
  }
  memory_.recount(call);
  if (!left.empty()) {
    refuse_large_if_full(call);
  }
}

ByteView InboundFlow::deliver_messages(ServerCall& call, ByteView bytes) {
  const auto takes_messages = [&] { return call.is_dispatched_ && !call.is_finished_ && !call.holds_messages(); };
  while (!bytes.empty() && takes_messages()) {
    if (call.has_message_ && !call.method_->client_streams) {
      return {};  // a unary call has one message; further bytes are ignored
    }
    if (hold_back_unread(call) || (call.reader_.is_in_compressed() && hold_back_compressed(call))) {
      break;
    }
    const bool was_at_boundary = call.reader_.at_boundary();
    const std::size_t kept_before = call.kept_bytes_;
    Buffer message;
    const MessageReader::Event event = read_message(call, bytes, message);
    if (event == MessageReader::Event::needs_more) {
      if (was_at_boundary) {
        call.waits_since_ = framing_.now();
      }
      memory_.reserve_if_large(call);
      refuse_large_if_full(call);
      continue;
    }
    if (event != MessageReader::Event::message) {
      refuse_message(call, event);
      break;
    }
    if (call.method_->is_long_lived) {
      call.kept_bytes_ += message.size();
    }
    if (call.is_short_lived()) {
      call.passed_bytes_ = message.size();
    } else {
      memory_.end_reservation(call);  // others must not wait for a call that may last indefinitely
    }
    if (call.kept_bytes_ > kept_before && refuse_large_if_full(call)) {
      break;
    }
    call.has_message_ = true;
    handler_.on_message(call, std::move(message));
  }
  return call.holds_messages() && !call.is_finished_ ? bytes : ByteView();
}

MessageReader::Event InboundFlow::read_message(ServerCall& call, ByteView& bytes, Buffer& message) {
  using Event = MessageReader::Event;
  MessageReader& reader = call.reader_;
  const bool decompresses = reader.is_in_compressed();
  const Event event = decompresses ? reader.decompress(bytes, limits_.max_message_bytes, decompression_budget_, message)
                                   : reader.next(bytes, limits_.max_message_bytes, message);
  if (decompresses && event == Event::message) {
    count_decompressed(call, message.size());
  }
  return event == Event::compressed && call.encoding_ == "gzip" ? Event::needs_more : event;
}

void InboundFlow::request_ended(ServerCall& call) {
  call.is_half_closed_ = true;
  if (call.http_ != nullptr) {
    exchange_ended(call);
    return;
  }
  if (!call.is_dispatched_ || call.is_finished_ || call.holds_messages()) {
    return;  // a paused call gets the half-close later, after its buffered messages
  }
  if (!call.reader_.at_boundary()) {
    refuse(call, Code::internal, "unexpected EOF");
  } else if (call.method_->client_streams) {
    handler_.on_half_close(call);
  } else if (!call.has_message_) {
    refuse(call, Code::internal, "grpc: the request ended without a message");
  }
}

// ---- HTTP requests that are not gRPC calls

void InboundFlow::begin_exchange(ServerCall& call) {
  static const Method kNoMethod{.server_streams = true};
  HttpRequest request;
  request.method = call.is_post_ ? "POST" : call.http_method_;
  request.target = std::exchange(call.path_, {});
  request.is_encrypted = output_.is_encrypted();
  request.certificate_name = output_.certificate_name();
  request.remote = output_.remote();
  const std::string_view all = call.metadata_;
  for (const ServerCall::Entry& entry : call.entries_) {
    request.headers.emplace_back(all.substr(entry.name_begin, entry.name_size),
                                 all.substr(entry.value_begin, entry.value_size));
  }
  if (!call.fields_.is_valid_request(request)) {
    framing_.reset(call.stream_, NGHTTP2_PROTOCOL_ERROR);
    return;
  }
  call.method_ = &kNoMethod;
  call.http_ = std::make_shared<Http2Exchange>(call);
  call.http_->request = std::move(request);
  refuse_if_full(call);
}

void InboundFlow::handle_body(ServerCall& call, ByteView bytes) {
  std::string& body = call.http_->request.body;
  if (call.is_finished_) {
    return;  // the request was refused
  }
  if (body.size() + bytes.size() > limits_.max_http_body_bytes) {
    std::string().swap(body);
    memory_.recount(call);
    call.http_->respond({.status = 413, .body = "Content Too Large\n"});
    return;
  }
  append_to_request(body, bytes, limits_.max_http_body_bytes);
  memory_.reserve_if_large(call);
  refuse_large_if_full(call);
}

void InboundFlow::exchange_ended(ServerCall& call) {
  if (call.is_finished_) {
    return;
  }
  if (has_announced_length(call.http_->request)) {
    begin_or_wait(call);
  } else {
    framing_.reset(call.stream_, NGHTTP2_PROTOCOL_ERROR);
  }
}

void InboundFlow::pass_request(ServerCall& call) {
  const std::shared_ptr<Http2Exchange> exchange = call.http_;
  call.passed_bytes_ = exchange->request.body.size();
  http_.on_request(std::exchange(exchange->request, {}), exchange);
}

// ---- refusals

void InboundFlow::refuse(ServerCall& call, Code code, std::string_view text) {
  if (call.is_dispatched_) {
    call.is_dispatched_ = false;
    handler_.on_call_gone(call);
  }
  if (std::exchange(call.waits_for_slot_, false)) {
    waiting_.erase(call.stream_);
  }
  call.reader_.reset();  // free the buffer now: the call exists until its client reads the refusal
  memory_.recount(call);
  call.finish(code, text);
}

void InboundFlow::refuse_message(ServerCall& call, MessageReader::Event reason) {
  if (reason == MessageReader::Event::too_large) {
    refuse(call, Code::resource_exhausted,
           "grpc: received message larger than max (" + std::to_string(call.reader_.length()) + " vs. " +
               std::to_string(limits_.max_message_bytes) + ")");
  } else if (reason == MessageReader::Event::decompressed_too_large) {
    refuse(call, Code::resource_exhausted,
           "grpc: received message after decompression larger than max " + std::to_string(limits_.max_message_bytes));
  } else if (reason == MessageReader::Event::bad_gzip) {
    refuse(call, Code::internal, "grpc: failed to decompress the received message: it is not valid gzip");
  } else if (reason == MessageReader::Event::bad_flag) {
    refuse(call, Code::internal, "grpc: received unexpected payload format " + std::to_string(call.reader_.flag()));
  } else if (call.encoding_.empty()) {
    refuse(call, Code::internal, "grpc: compressed flag set with identity or empty encoding");
  } else {
    refuse(call, Code::unimplemented,
           "grpc: Decompressor is not installed for grpc-encoding \"" + call.encoding_ + "\"");
  }
}

void InboundFlow::refuse_unknown(ServerCall& call) {
  std::string_view path = call.path_;
  if (path.starts_with('/')) {
    path.remove_prefix(1);
  }
  const std::size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) {
    refuse(call, Code::unimplemented, "malformed method name: \"" + call.path_ + "\"");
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
  if (call.http_ == nullptr) {
    refuse(call, Code::resource_exhausted, text);
    return true;
  }
  std::string().swap(call.http_->request.body);
  memory_.recount(call);
  call.http_->respond({.status = 503, .body = text + "\n"});
  return true;
}

bool InboundFlow::refuse_large_if_full(ServerCall& call) {
  memory_.recount(call);
  return call.request_bytes() > call.reserved_bytes_ + admission::kSmallMessageBytes && refuse_if_full(call);
}

void InboundFlow::check_call(ServerCall& call) {
  if (call.is_finished_) {
    return;
  }
  const bool is_late = call.waits_for_client() && framing_.now() - call.waits_since_ > limits_.message_timeout;
  if (call.http_ != nullptr && is_late) {
    call.http_->respond({.status = 408, .body = "Request Timeout\n"});
    return;
  }
  if (!call.is_dispatched_) {
    return;
  }
  if (call.deadline_ != Instant::max() && framing_.now() - call.deadline_ >= kDeadlineGrace) {
    refuse(call, Code::deadline_exceeded, "context deadline exceeded");
  } else if (is_late) {
    refuse(call, Code::deadline_exceeded, "quorate: the request's message did not arrive in time");
  }
}

}  // namespace quorate::rpc
