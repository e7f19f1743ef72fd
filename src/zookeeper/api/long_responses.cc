#include "zookeeper/api/long_responses.h"

#include <array>
#include <string>
#include <utility>

#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/long_response.h"

namespace quorate::zookeeper {

bool LongResponses::is_lost() const { return !responses_.empty() && responses_.front().response.long_body->is_lost(); }

std::size_t LongResponses::view_bytes() const {
  std::size_t bytes = 0;
  for (const Response& each : responses_) {
    bytes += each.response.long_body->view().bytes();
  }
  return bytes;
}

void LongResponses::add(std::vector<Buffer> before, const ZnodeResponse& response) {
  for (const Buffer& bytes : before) {
    waiting_bytes_ += bytes.size();
  }
  responses_.push_back({std::move(before), response});
  write_before_first();
}

void LongResponses::write_before_first() {
  if (responses_.empty() || responses_.front().before.empty()) {
    return;
  }
  const std::vector<Buffer> before = std::exchange(responses_.front().before, {});
  for (const Buffer& bytes : before) {
    waiting_bytes_ -= bytes.size();
  }
  output_.write(before);
}

std::optional<std::size_t> LongResponses::make_slice() {
  static constexpr std::size_t kResponseHeaderBytes = 16;
  slot_.end();
  const ZnodeResponse& response = responses_.front().response;
  tree::LongResponse& body = *response.long_body;
  const auto frame_bytes = [&body] { return kResponseHeaderBytes + body.size_bytes(); };
  if (body.is_measured()) {
    if (std::string slice = body.read(); !slice.empty()) {
      output_.write(std::array{Buffer::adopt(std::move(slice))});
    }
  } else if (body.measure(); body.is_measured()) {
    tree::JuteWriter header;
    header.integers(static_cast<std::int32_t>(frame_bytes()), response.xid, response.zxid,
                    std::to_underlying(body.error()));
    output_.write(std::array{Buffer::adopt(header.take())});
  }
  if (!body.is_read()) {
    return std::nullopt;
  }
  const std::size_t sent = frame_bytes();
  responses_.pop_front();
  write_before_first();
  return sent;
}

void LongResponses::request_slice() {
  if (!responses_.empty() && output_.unsent_bytes() < tree::LongResponse::kSliceBytes) {
    slot_.enqueue();
  }
}

}  // namespace quorate::zookeeper
