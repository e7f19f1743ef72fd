#include "zookeeper/api/outbound_flow.h"

#include <algorithm>

#include "base/assert.h"
#include "zookeeper/tree/frozen_nodes.h"
#include "zookeeper/tree/long_response.h"

namespace quorate::zookeeper {
namespace {

constexpr std::size_t kMaxUnsentResponseBytes = 4U << 20;
/// A connection may always have this much unsent. While memory is short, it replaces the limit above.
constexpr std::size_t kGuaranteedResponseBytes = FrameWriter::kBlockBytes;

}  // namespace

// ---- adding output

void OutboundFlow::add_response(const ReplyHeader& header, const Buffer& body, std::size_t more) {
  frames_.add_response(header, body, more);
  note_added(body.size());
}

void OutboundFlow::add_bytes(const Buffer& bytes) {
  frames_.add_bytes(bytes);
  note_added(bytes.size());
}

void OutboundFlow::note_added(std::size_t bytes) {
  if (bytes >= FrameWriter::kCopyBelow) {
    largest_chunk_bytes_ = std::max(largest_chunk_bytes_, bytes);
    output_.count_memory();
  }
}

void OutboundFlow::add_long_response(const ZnodeResponse& response) {
  QUORATE_ASSERT(response.long_body != nullptr, "the response is a long one", response.xid);
  response.long_body->view().set_shared_limit(max_view_bytes());
  long_responses_.add(frames_.take(), response);
}

// ---- admitting responses

bool OutboundFlow::accepts_responses() const {
  if (has_long_response() || waits_for_memory()) {
    return false;
  }
  const std::size_t unsent = unsent_bytes();
  return unsent < kGuaranteedResponseBytes || (unsent < kMaxUnsentResponseBytes && !is_short_of_memory());
}

bool OutboundFlow::is_short_of_memory() const {
  return memory_ != nullptr && memory_->is_short(rpc::ClientMemory::Account::responses);
}

bool OutboundFlow::admit_response(std::size_t bytes) {
  const bool is_guaranteed =
      bytes <= admission::kSmallMessageBytes || unsent_bytes() + bytes <= kGuaranteedResponseBytes;
  return is_guaranteed || waiter_.admits(bytes);
}

// ---- sending

std::optional<std::size_t> OutboundFlow::continue_long_response() {
  constexpr std::size_t kSliceBytes = tree::LongResponse::kSliceBytes;
  QUORATE_ASSERT(!is_lost(), "a lost response is not continued");
  if (unsent_bytes() == 0) {
    largest_chunk_bytes_ = 0;
  }
  if (!has_long_response() || !may_make_slice()) {
    return std::nullopt;
  }
  largest_chunk_bytes_ = std::max(largest_chunk_bytes_, kSliceBytes);
  if (is_short_of_memory() && !waiter_.admits_part(kSliceBytes)) {
    long_responses_.give_way();
    return std::nullopt;
  }
  return long_responses_.make_slice();
}

void OutboundFlow::write() {
  if (!has_long_response()) {
    frames_.write_to(output_);
  } else if (!waits_for_memory()) {
    long_responses_.request_slice();
  }
}

// ---- memory

std::size_t OutboundFlow::max_view_bytes() const {
  return memory_ != nullptr ? memory_->limit_bytes() / 4 : tree::FrozenReaders::kMaxBytes;
}

rpc::MemoryUse OutboundFlow::memory_use() const {
  rpc::MemoryUse use;
  if (has_long_response()) {  // this output drains only after further slices, which need room among the responses
    use.kept = frames_.size_bytes() + long_responses_.waiting_bytes() + long_responses_.view_bytes();
  } else {
    use.responses = frames_.size_bytes();
  }
  if (const std::size_t unsent = output_.unsent_bytes(); unsent > 0 && unsent < largest_chunk_bytes_) {
    use.responses += largest_chunk_bytes_ - unsent;  // a chunk is freed only with its last byte
  }
  return use;
}

}  // namespace quorate::zookeeper
