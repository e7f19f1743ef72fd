#include "ranges/tikv/sliced_response.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate::ranges::tikv {
namespace {

constexpr Duration kPauseForClient = std::chrono::milliseconds(2);

}  // namespace

SlicedResponse::SlicedResponse(Context& context, rpc::Call& call, std::uint64_t view, Steps steps)
    : context_(context), call_(call), steps_(std::move(steps)), measured_view_(view), sent_view_(view + 1) {
  proceed(0);
}

SlicedResponse::~SlicedResponse() {
  if (ticket_ != 0) {
    context_.ranges.abandon(ticket_);
  }
  context_.ranges.end_view(measured_view_);
  context_.ranges.end_view(sent_view_);
}

void SlicedResponse::proceed(std::uint64_t) {
  const bool is_measured = measured_view_ == 0;
  has_begun_ = has_begun_ || (is_measured && steps_.begin(bytes_left_));
  if (is_measured && (!has_begun_ || call_.unsent_bytes() >= kMaxUnsentBytes)) {
    timer_.arm(context_.clock.now() + kPauseForClient);
    return;
  }
  if (!room_.has_room()) {
    return;
  }
  slice_charge_.set(slice_bytes_);
  ticket_ = context_.ranges.read_slice(is_measured ? sent_view_ : measured_view_, call_.deadline(),
                                       ReplyCallback::to<&SlicedResponse::on_slice>(this));
}

void SlicedResponse::on_slice(std::uint64_t, const Reply& reply) {
  ticket_ = 0;
  slice_charge_.set(0);
  if (reply.code != ReplyCode::done) {
    end(has_begun_ ? End::cut_off : End::failed, reply.reason);
    return;
  }
  std::string slice = steps_.encode(reply);
  slice_bytes_ = std::max(slice_bytes_, slice.size());
  (has_begun_ ? sent_view_ : measured_view_) = reply.view;
  if (!has_begun_) {
    bytes_left_ += slice.size();
    bytes_left_ > kMaxBytes ? end(End::too_large) : proceed(0);
  } else if (slice.size() > bytes_left_ || (reply.view == 0 && slice.size() < bytes_left_)) {
    end(End::cut_off, "two reads of one view differ");
  } else {
    bytes_left_ -= slice.size();
    if (!slice.empty()) {
      call_.add_part(Buffer::adopt(std::move(slice)));
    }
    bytes_left_ == 0 ? end(End::sent) : proceed(0);
  }
}

void SlicedResponse::end(End how, std::string_view reason) { std::exchange(steps_.end, nullptr)(how, reason); }

}  // namespace quorate::ranges::tikv
