#include "ranges/tikv/timestamp_streams.h"

#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "ranges/tikv/pd_fields.h"
#include "ranges/tikv/pd_responses.h"

namespace quorate::ranges::tikv {

TimestampStreams::~TimestampStreams() {
  while (!streams_.empty()) {
    streams_.front().forget();
  }
}

void TimestampStreams::open(rpc::Call& call) {
  Stream& stream = streams_.emplace_back();
  stream.streams = this;
  stream.self = std::prev(streams_.end());
  stream.call = &call;
  call.owner = &stream;
}

void TimestampStreams::end_all() {
  while (!streams_.empty()) {
    streams_.front().finish(rpc::Code::unavailable, kStopping);
  }
}

void TimestampStreams::Stream::on_message(rpc::Call& /*call*/, Buffer message) {
  if (const std::optional<Refusal> refusal = check_pd_request(message.view(), streams->context_.pd_cluster())) {
    finish(refusal->code, refusal->text);
    return;
  }
  std::uint64_t count = 0;
  ByteView location;
  static_cast<void>(
      codec::read_fields<pdpb::TsoRequest::kCount, pdpb::TsoRequest::kDcLocation>(message.view(), count, location));
  if (count == 0 || count > kMaxTimestamps) {
    finish(rpc::Code::invalid_argument,
           "quorate: the count of timestamps must be 1 to " + std::to_string(kMaxTimestamps));
  } else if (!location.empty() && location != "global") {
    finish(rpc::Code::unimplemented, "quorate: local timestamps (dc_location) are not implemented");
  } else if (call->unsent_bytes() > kMaxUnreadBytes) {
    finish(rpc::Code::resource_exhausted, kNotRead);
  } else {
    counts.push_back(static_cast<std::uint32_t>(count));
    if (ticket == 0) {
      request_timestamps();
    }
    if (counts.size() >= kMaxWaiting && !std::exchange(is_paused, true)) {
      call->pause_messages();
    }
  }
}

void TimestampStreams::Stream::request_timestamps() {
  std::size_t requests = 0;
  for (requested = 0; requests < counts.size() && requested + counts[requests] <= kMaxTimestamps; ++requests) {
    requested += counts[requests];
  }
  ticket = streams->context_.ranges.timestamps(requested, call->deadline(),
                                               TimestampTo::to<&Stream::on_timestamps>(this, requests));
}

/// Divides the batch among the requests. Each response carries the highest timestamp allocated to its request.
void TimestampStreams::Stream::on_timestamps(std::uint64_t requests, const Result<mvcc::Timestamp>& last) {
  ticket = 0;
  if (!last) {
    finish(rpc::Code::unavailable, "quorate: " + last.error().text);
    return;
  }
  const std::string header = pd_header(streams->context_.pd_cluster());
  const auto served_end = counts.begin() + static_cast<std::ptrdiff_t>(requests);
  mvcc::Timestamp ts = *last - requested;
  for (auto count = counts.begin(); count != served_end; ++count) {
    ts += *count;
    codec::FieldWriter parts;
    parts.number(pdpb::Timestamp::kPhysical, mvcc::physical_ms_of(ts))
        .number(pdpb::Timestamp::kLogical, mvcc::logical_of(ts));
    const Buffer response = Buffer::adopt(header + codec::FieldWriter()
                                                       .number(pdpb::TsoResponse::kCount, *count)
                                                       .bytes(pdpb::TsoResponse::kTimestamp, parts.take())
                                                       .take());
    call->send({&response, 1});
  }
  counts.erase(counts.begin(), served_end);
  if (counts.empty() && is_closing) {
    finish(rpc::Code::ok, {});
    return;
  }
  if (!counts.empty()) {
    request_timestamps();
  }
  if (counts.size() < kMaxWaiting && std::exchange(is_paused, false)) {
    call->resume_messages();
  }
}

void TimestampStreams::Stream::on_half_close(rpc::Call& /*call*/) {
  is_closing = true;
  if (counts.empty()) {
    finish(rpc::Code::ok, {});
  }
}

void TimestampStreams::Stream::on_call_gone(rpc::Call& /*call*/) { forget(); }

void TimestampStreams::Stream::finish(rpc::Code code, std::string_view text) {
  call->finish(code, text);
  forget();
}

void TimestampStreams::Stream::forget() {
  if (ticket != 0) {
    streams->context_.ranges.abandon(ticket);
  }
  streams->streams_.erase(self);
}

}  // namespace quorate::ranges::tikv
