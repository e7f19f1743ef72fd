// The request side of calls: validates nghttp2's frames and delivers them to the handler, or refuses the call.

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "net/rpc/http2/session.h"

namespace quorate::rpc {
namespace {

constexpr std::size_t kHeaderFieldOverhead = 32;  // RFC 9113, 6.5.2: SETTINGS_MAX_HEADER_LIST_SIZE

}  // namespace

ServerCall* Http2Session::call_of(std::int32_t stream) const {
  return static_cast<ServerCall*>(nghttp2_session_get_stream_user_data(session_, stream));
}

void Http2Session::begin_frame(std::uint8_t type) {
  // PRIORITY frames and frames of unknown type are ignored. Count them as control frames here, because no later
  // callback sees them.
  if (type == NGHTTP2_PRIORITY || type > NGHTTP2_CONTINUATION) {
    count_control_frame();
  }
}

void Http2Session::begin_headers(const nghttp2_frame& frame) {
  is_in_headers_ = true;
  headers_began_ = now_;
  if (frame.headers.cat != NGHTTP2_HCAT_REQUEST) {
    return;
  }
  std::unique_ptr<ServerCall> call = ServerCall::take(*this, frame.hd.stream_id);
  call->began_ = now_;
  call->waits_since_ = now_;
  call->progressed_ = now_;
  call->index_ = calls_.size();
  nghttp2_session_set_stream_user_data(session_, frame.hd.stream_id, call.get());
  calls_.push_back(std::move(call));
}

int Http2Session::handle_header(const nghttp2_frame& frame, std::string_view name, std::string_view value) {
  ServerCall* call = call_of(frame.hd.stream_id);
  if (call == nullptr) {
    return 0;
  }
  const std::size_t size = name.size() + value.size() + kHeaderFieldOverhead;
  call->header_bytes_ += size;
  if (call->header_bytes_ > limits_.max_header_bytes) {
    recount(*call);
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;  // nghttp2 resets the stream
  }
  call->fields_.add(name, value);
  if (frame.headers.cat == NGHTTP2_HCAT_REQUEST) {
    call->handle_header(name, value, handler_, now_);
  }
  return 0;
}

// Resets the stream of a malformed request. nghttp2 delivers no further frames of that stream.
void Http2Session::reset_malformed(const ServerCall& call) {
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, call.stream_, NGHTTP2_PROTOCOL_ERROR);
}

void Http2Session::headers_complete(ServerCall& call) {
  call.fields_.end_block();
  if (last_stream_ && call.stream_ > *last_stream_) {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, call.stream_, NGHTTP2_REFUSED_STREAM);
    return;
  }
  if (call.method_ == nullptr && !call.is_grpc_) {
    begin_exchange(call);
    return;
  }
  if (!call.is_post_) {
    submit_http_error(call, "405", Code::internal, "quorate: gRPC calls are POST requests");
    return;
  }
  if (!call.is_grpc_) {
    submit_http_error(call, "415", Code::unknown, "invalid gRPC request content-type");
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

void Http2Session::handle_data(ServerCall& call, ByteView bytes) {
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
  recount(call);
  if (!left.empty()) {
    refuse_large_if_full(call);
  }
}

ByteView Http2Session::deliver_messages(ServerCall& call, ByteView bytes) {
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
        call.waits_since_ = now_;
      }
      reserve_if_large(call);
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
      end_reservation(call);  // others must not wait for a call that may last indefinitely
    }
    if (call.kept_bytes_ > kept_before && refuse_large_if_full(call)) {
      break;
    }
    call.has_message_ = true;
    handler_.on_message(call, std::move(message));
  }
  return call.holds_messages() && !call.is_finished_ ? bytes : ByteView();
}

MessageReader::Event Http2Session::read_message(ServerCall& call, ByteView& bytes, Buffer& message) {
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

void Http2Session::request_ended(ServerCall& call) {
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

void Http2Session::refuse(ServerCall& call, Code code, std::string_view text) {
  if (call.is_dispatched_) {
    call.is_dispatched_ = false;
    handler_.on_call_gone(call);
  }
  if (std::exchange(call.waits_for_slot_, false)) {
    waiting_.erase(call.stream_);
  }
  call.reader_.reset();  // free the buffer now: the call exists until its client reads the refusal
  recount(call);
  call.finish(code, text);
}

void Http2Session::refuse_message(ServerCall& call, MessageReader::Event reason) {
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

void Http2Session::refuse_unknown(ServerCall& call) {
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

void Http2Session::frame_received(const nghttp2_frame& frame) {
  const bool ends_stream = (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  const bool is_ack = (frame.hd.flags & NGHTTP2_FLAG_ACK) != 0;
  switch (frame.hd.type) {
    case NGHTTP2_HEADERS:
    case NGHTTP2_DATA: {
      ServerCall* call = call_of(frame.hd.stream_id);
      if (frame.hd.type == NGHTTP2_DATA) {
        if (frame.hd.length == frame.data.padlen && !ends_stream) {
          count_control_frame();
        }
      } else {
        is_in_headers_ = false;
        if (call != nullptr) {
          recount(*call);
        }
        const bool is_trailers = frame.headers.cat != NGHTTP2_HCAT_REQUEST;
        const bool has_early_trailers = is_trailers && !ends_stream;
        if (call != nullptr && (!call->fields_.is_valid_call() || has_early_trailers)) {
          reset_malformed(*call);
          break;
        }
        if (call != nullptr && !is_trailers) {
          headers_complete(*call);
        }
      }
      if (call != nullptr && ends_stream) {
        request_ended(*call);
      }
      break;
    }
    case NGHTTP2_SETTINGS:
      has_settings_ = true;
      if (!is_ack) {
        count_control_frame();
      }
      break;
    case NGHTTP2_PING:
      if (!is_ack) {
        on_ping(frame.ping.opaque_data);
      } else if (is_draining_ && !last_stream_) {
        go_away(NGHTTP2_NO_ERROR, {});
      }
      break;
    case NGHTTP2_PRIORITY: count_control_frame(); break;
    case NGHTTP2_RST_STREAM: count_reset(call_of(frame.hd.stream_id)); break;
    default: break;
  }
}

}  // namespace quorate::rpc
