#include "ranges/service/splitter.h"

#include <algorithm>
#include <utility>

namespace quorate::ranges {

void Splitter::split(const Descriptor& range, std::vector<Buffer> keys, bool is_by_hand) {
  if (keys.empty() || is_splitting(range.id) || !range.is_steady()) {
    return;
  }
  keys.resize(std::min(keys.size(), kMostKeys));
  const TakeIds take{keys.size()};
  under_way_[range.id] = {range.id, range.version, Split{.keys = std::move(keys), .is_by_hand = is_by_hand}};
  directory_.execute(take, service::AnswerTo::to<&Splitter::on_ids>(this, range.id.value()));
}

void Splitter::on_ids(std::uint64_t range, const service::Answer& answer) {
  const RangeId first = DirectoryService::result_of(answer);
  if (first.is_none()) {
    under_way_.erase(RangeId(range));
    return;
  }
  Request& request = under_way_.at(RangeId(range));
  std::get<Split>(request.operation).first_id = first;
  calls_.route(request, Instant::max(), ReplyTo::to<&Splitter::on_split>(this, range));
}

void Splitter::on_split(std::uint64_t range, const Reply& reply) {
  under_way_.erase(RangeId(range));
  if (reply.verdict == Verdict::done) {
    context_.counts.splits += reply.ranges.size() - 1;
  }
}

}  // namespace quorate::ranges
