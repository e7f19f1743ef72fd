// The session's protection against abuse, slow clients and dead connections.

#include <algorithm>
#include <string_view>

#include "net/rpc/http2/session.h"

namespace quorate::rpc {
namespace {

// Extra time after a call's deadline, so that the handler can respond before the session ends the call.
constexpr Duration kDeadlineGrace = std::chrono::seconds(1);
constexpr Duration kCheckInterval = std::chrono::seconds(1);  // the interval of check_timeouts()
// If a check is overdue by more than this, the loop is assumed to have been suspended.
constexpr Duration kCheckLateness = std::chrono::milliseconds(100);

}  // namespace

void Http2Session::enhance_your_calm(std::string_view reason) {
  if (is_closing_) {
    return;
  }
  is_closing_ = true;
  end_reason_ = reason;
  go_away(NGHTTP2_ENHANCE_YOUR_CALM, reason);
}

void Http2Session::count_reset(const ServerCall* call) {
  if (!guard_.allows_reset(now_, call == nullptr ? Duration::zero() : now_ - call->began_)) {
    enhance_your_calm("too_many_resets");
  }
}

void Http2Session::count_control_frame() {
  if (!guard_.allows_control_frame(now_)) {
    enhance_your_calm("too_many_control_frames");
  }
}

// Detects that the loop was suspended, from the fact that check_timeouts() is overdue. A loop iteration reads sockets
// before it fires timers, so after a suspension this function runs before the overdue check_timeouts().
void Http2Session::notice_stall(Instant now) {
  if (now - checked_ > kCheckInterval + kCheckLateness) {
    guard_.on_stall(now - checked_);
    checked_ = now;
  }
}

bool Http2Session::check_timeouts(Instant now) {
  now_ = now;
  checked_ = now;
  if (is_broken_) {
    return false;
  }
  std::string_view reason;
  const bool are_settings_late = !has_settings_ && now - created_at_ > limits_.header_timeout;
  const bool are_headers_late = is_in_headers_ && now - headers_began_ > limits_.header_timeout;
  if (are_settings_late || are_headers_late) {
    reason = "headers_timeout";
  } else if (!check_stall(now)) {
    reason = "answers_not_read";
  } else if (!check_keepalive(now)) {
    reason = "keepalive_timeout";
  }
  if (!reason.empty()) {
    output_.on_connection_ended(reason);
    return false;
  }
  incomplete_bytes_ = 0;
  for (std::size_t i = 0; i < calls_.size(); ++i) {
    ServerCall& call = *calls_[i];
    check_call(call, now);
    if (waits_for_client(call)) {
      incomplete_bytes_ += std::max(call.partial_bytes(), call.reserved_bytes_);
    }
  }
  if (can_continue() || can_resume_producers()) {
    request_flush();  // other connections have freed memory
  }
  acknowledge_due_probe();
  check_drain(now);
  return true;
}

void Http2Session::check_call(ServerCall& call, Instant now) {
  if (call.is_finished_) {
    if (call.queued_bytes_ > 0 && now - call.progressed_ > limits_.stall_timeout) {
      nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, call.stream_, NGHTTP2_CANCEL);
      request_flush();
    }
    return;
  }
  const bool is_late = waits_for_client(call) && now - call.waits_since_ > limits_.message_timeout;
  if (call.http_ != nullptr && is_late) {
    call.http_->respond({.status = 408, .body = "Request Timeout\n"});
    return;
  }
  if (!call.is_dispatched_) {
    return;
  }
  if (call.deadline_ != Instant::max() && now - call.deadline_ >= kDeadlineGrace) {
    refuse(call, Code::deadline_exceeded, "context deadline exceeded");
  } else if (is_late) {
    refuse(call, Code::deadline_exceeded, "quorate: the request's message did not arrive in time");
  }
}

bool Http2Session::check_stall(Instant now) {
  const std::size_t unsent = output_.unsent_bytes();
  const std::uint64_t taken = written_bytes_ - std::min<std::uint64_t>(unsent, written_bytes_);
  if (taken != taken_bytes_ || queued_total_ + unsent == 0) {
    taken_bytes_ = taken;
    taken_at_ = now;
    return true;
  }
  return unsent == 0 || now - taken_at_ <= limits_.stall_timeout;
}

bool Http2Session::check_keepalive(Instant now) {
  if (has_pinged_) {
    return now - pinged_ <= limits_.keepalive_timeout;
  }
  if (now - heard_ > limits_.keepalive_interval) {
    has_pinged_ = true;
    pinged_ = now;
    nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
    request_flush();
  }
  return true;
}

}  // namespace quorate::rpc
