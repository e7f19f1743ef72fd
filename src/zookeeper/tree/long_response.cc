#include "zookeeper/tree/long_response.h"

#include <utility>

#include "base/assert.h"

namespace quorate::zookeeper::tree {
namespace {

// Limits the nodes that one response may visit. A single list may cover the whole tree, but a multiRead must not be
// able to request such a list many times.
constexpr std::uint64_t kVisitsOfAnyResponse = 1'000'000;
constexpr std::uint64_t kWalksOfOneList = 4;  // one pass each for permissions, names, data and stats

}  // namespace

LongResponse::LongResponse(const Tree& tree, const Caller& caller, std::string bytes, std::vector<Gap> gaps)
    : nodes_(tree, caller),
      bytes_(std::move(bytes)),
      gaps_(std::move(gaps)),
      max_visited_(kVisitsOfAnyResponse + kWalksOfOneList * tree.nodes().size()) {}

void LongResponse::freeze() {
  using Part = FrozenNodes::Part;
  for (const Gap& gap : gaps_) {
    Part frozen_part = Part::child_names;
    if (gap.kind == Gap::Kind::data) {
      frozen_part = Part::content;
    } else if (gap.kind == Gap::Kind::paths) {
      frozen_part = Part::owned_paths;
    }
    nodes_.freeze(frozen_part, gap.id);
    // Freeze the children's contents too. Every list that returns their stats or data has a permission check gap.
    if (gap.kind == Gap::Kind::check) {
      nodes_.freeze(Part::child_contents, gap.id);
    }
  }
  nodes_.charge(bytes_.size() + gaps_.size() * Gap::kBytes);
}

void LongResponse::measure() {
  constexpr std::size_t kMaxBytes = INT32_MAX - 16;  // a frame also contains the ReplyHeader
  JuteWriter out;
  is_measured_ = walk(out);
  size_bytes_ += out.size();
  if (size_bytes_ > kMaxBytes || visited_ > max_visited_) {
    error_ = ErrorCode::bad_arguments;
  }
  if (error_ != ErrorCode::ok) {
    is_measured_ = true;
    size_bytes_ = 0;
  }
  if (is_measured_) {
    offset_ = gap_ = 0;
  }
}

std::string LongResponse::read() {
  JuteWriter out;
  const bool is_at_end = walk(out);
  read_bytes_ += out.size();
  QUORATE_ASSERT(is_at_end ? read_bytes_ == size_bytes_ : read_bytes_ <= size_bytes_, "both walks see the same nodes",
                 read_bytes_, size_bytes_);
  return std::string(out.view());  // without spare capacity, because a client is charged for the size
}

std::string LongResponse::read_all() {
  while (!is_measured_) {
    measure();
  }
  std::string all;
  while (!is_read()) {
    all += read();
  }
  return all;
}

bool LongResponse::walk(JuteWriter& out) {
  constexpr std::size_t kNodeBytes = 64;  // finding a node costs as much time as copying this many bytes
  const Caller caller = nodes_.caller();
  for (std::size_t work = 0; work + out.size() < kSliceBytes && error_ == ErrorCode::ok; work += kNodeBytes) {
    if (gap_ == gaps_.size()) {
      out.encoded(ByteView(bytes_).substr(offset_));
      return true;
    }
    if (!next_) {
      begin_gap(out);
    } else if (*next_ != kNoNode) {
      work += visit(gaps_[gap_], caller, out);
    } else {
      end_gap(out);
    }
  }
  return false;
}

void LongResponse::begin_gap(JuteWriter& out) {
  const Gap& gap = gaps_[gap_];
  out.encoded(ByteView(bytes_).substr(offset_, gap.at - offset_));
  offset_ = gap.at;
  next_ = gap.kind == Gap::Kind::check && is_measured_ ? kNoNode : gap.first;
  if (gap.kind != Gap::Kind::data && gap.kind != Gap::Kind::check) {
    out.count(gap.count);
  }
}

std::size_t LongResponse::visit(Gap& gap, const Caller& caller, JuteWriter& out) {
  using enum Gap::Kind;
  ++visited_;
  const NodeIndex node = *next_;
  if (gap.kind == data) {
    out.buffer(nodes_.content(node).data);
    next_ = kNoNode;
    return 0;
  }
  const FrozenNodes::Link link = gap.kind == paths ? nodes_.owned(node) : nodes_.child(node);
  next_ = link.next;
  if (gap.kind == check) {
    gap.is_refused = !nodes_.is_readable(node, caller);
    next_ = gap.is_refused ? kNoNode : link.next;
    return 0;
  }
  if (gap.kind == paths && !link.name.starts_with(gap.text)) {
    gap.first = gap.first == node ? link.next : gap.first;  // the second walk begins at the first match
    return link.name.size();
  }
  if (gap.is_ephemeral && *gap.is_ephemeral != (nodes_.content(node).stat.ephemeral_owner != 0)) {
    return 0;
  }
  gap.count += is_measured_ ? 0 : 1;
  if (gap.kind == stats) {
    nodes_.content(node).stat.write(out);
  } else {
    out.string(gap.kind == child_data ? nodes_.content(node).data.value_or(ByteView()) : link.name);
  }
  return 0;
}

void LongResponse::end_gap(JuteWriter& out) {
  const Gap& gap = gaps_[gap_++];
  next_.reset();
  if (gap.is_refused) {
    error_ = gap.text.empty() ? ErrorCode::no_auth : ErrorCode::ok;
    out.encoded(gap.text);
    offset_ += gap.checked_bytes;
    gap_ += gap.checked_gaps;
  }
}

}  // namespace quorate::zookeeper::tree
