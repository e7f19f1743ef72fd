#include "ranges/service/splitter.h"

#include <algorithm>
#include <utility>

namespace quorate::ranges {

void Splitter::split(const Descriptor& range, std::vector<Buffer> keys, bool is_manual) {
  if (keys.empty() || is_splitting(range.id) || !range.is_steady()) {
    return;
  }
  keys.resize(std::min(keys.size(), kMaxKeys));
  const AllocateIds take{keys.size()};
  in_progress_[range.id] = {range.id, range.version, Split{.keys = std::move(keys), .is_manual = is_manual}};
  range_table_.propose(take, service::ResponseCallback::to<&Splitter::on_ids>(this, range.id.value()));
}

void Splitter::on_ids(std::uint64_t range, const service::Response& response) {
  const RangeId first = RangeTableService::result_of(response);
  if (first.is_none()) {
    in_progress_.erase(RangeId(range));
    return;
  }
  Request& request = in_progress_.at(RangeId(range));
  std::get<Split>(request.operation).first_id = first;
  router_.route(request, Instant::max(), ReplyCallback::to<&Splitter::on_split>(this, range));
}

void Splitter::on_split(std::uint64_t range, const Reply& reply) {
  in_progress_.erase(RangeId(range));
  if (reply.code == ReplyCode::done) {
    context_.counts.splits += reply.ranges.size() - 1;
  }
}

}  // namespace quorate::ranges
