#include "group/replica/proposal_queue.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace quorate::group {

void ProposalQueue::add(RequestId request_id, Buffer command, NodeId origin) {
  list_.push_back({request_id, command.size(), {}});
  bytes_ += command.size();
  node_bytes_ += command.size();
  batch_bytes_ += command.size();
  ++live_;
  batch_.batch.push_back({.request_id = request_id, .payload = std::move(command), .origin = origin});
}

void ProposalQueue::expect(RequestId request_id) {
  list_.push_back({request_id, 0, {}});
  ++live_;
}

void ProposalQueue::take_batch(std::size_t max_bytes, consensus::Input& input) {
  if (batch_bytes_ <= max_bytes) {
    batch_bytes_ = 0;
    input = std::exchange(batch_, {});
    return;
  }
  consensus::Propose part;
  std::size_t taken = 0;
  std::size_t bytes = 0;
  while (taken < batch_.batch.size() && (taken == 0 || bytes + batch_.batch[taken].payload.size() <= max_bytes)) {
    bytes += batch_.batch[taken].payload.size();
    part.batch.push_back(std::move(batch_.batch[taken]));
    ++taken;
  }
  batch_.batch.erase(batch_.batch.begin(), batch_.batch.begin() + static_cast<std::ptrdiff_t>(taken));
  batch_bytes_ -= bytes;
  input = std::move(part);
}

void ProposalQueue::reuse(consensus::Input& input) {
  std::vector<consensus::Proposal>& used = std::get<consensus::Propose>(input).batch;
  used.clear();
  if (batch_.batch.empty()) {
    batch_.batch = std::move(used);
  }
}

void ProposalQueue::drop_batch(std::vector<RequestId>& dropped) {
  for (const consensus::Proposal& proposal : std::exchange(batch_.batch, {})) {
    dropped.push_back(proposal.request_id);
    (void)on_dropped(proposal.request_id);
  }
  batch_bytes_ = 0;
}

void ProposalQueue::take_all(std::vector<RequestId>& ended) {
  for (std::size_t i = head_; i < list_.size(); ++i) {
    if (!list_[i].request_id.is_none()) {
      ended.push_back(list_[i].request_id);
      settle(list_[i]);
    }
  }
  trim();
}

void ProposalQueue::on_appended(RequestId request_id, EntryId id) {
  // Cores append in the order of proposing, so the first comparison nearly always matches.
  const auto from = list_.begin() + static_cast<std::ptrdiff_t>(unappended_);
  const auto found = std::find_if(
      from, list_.end(), [request_id](const Outstanding& proposal) { return proposal.request_id == request_id; });
  if (found == list_.end()) {
    return;
  }
  found->id = id;
  while (unappended_ < list_.size() &&
         (list_[unappended_].request_id.is_none() || !list_[unappended_].id.index.is_none())) {
    ++unappended_;
  }
}

bool ProposalQueue::on_dropped(RequestId request_id) {
  const auto from = list_.begin() + static_cast<std::ptrdiff_t>(head_);
  const auto found = std::find_if(
      from, list_.end(), [request_id](const Outstanding& proposal) { return proposal.request_id == request_id; });
  if (request_id.is_none() || found == list_.end()) {
    return false;
  }
  settle(*found);
  trim();
  return true;
}

void ProposalQueue::on_applied(EntryId id, std::vector<consensus::Dropped>& dropped) {
  while (head_ < list_.size()) {
    Outstanding& front = list_[head_];
    if (!front.request_id.is_none()) {
      const bool is_shut_out = terms_rise_ && front.id.index > id.index && front.id.term < id.term;
      if (front.id.index.is_none() || (front.id.index > id.index && !is_shut_out)) {
        break;
      }
      if (front.id.index < id.index) {
        dropped.push_back({front.request_id, consensus::Dropped::Outcome::unknown});  // a snapshot may have included it
      } else if (front.id.term != id.term) {
        dropped.push_back({front.request_id, consensus::Dropped::Outcome::never});
      }
      settle(front);
    }
    ++head_;
  }
  trim();
}

void ProposalQueue::release_bytes() {
  for (std::size_t i = head_; i < list_.size(); ++i) {
    if (!list_[i].id.index.is_none()) {
      release(list_[i]);
    }
  }
}

void ProposalQueue::release_buffers() {
  if (list_.empty() && !has_batch()) {
    list_ = std::vector<Outstanding>();
    batch_.batch = std::vector<consensus::Proposal>();
  }
}

void ProposalQueue::release(Outstanding& proposal) {
  QUORATE_ASSERT(proposal.size <= bytes_ && bytes_ <= node_bytes_, "the replica and the node count each proposal",
                 proposal.size, bytes_, node_bytes_);
  bytes_ -= proposal.size;
  node_bytes_ -= proposal.size;
  proposal.size = 0;
}

void ProposalQueue::settle(Outstanding& proposal) {
  QUORATE_ASSERT(live_ > 0 && !proposal.request_id.is_none(), "a proposal is settled once", live_);
  release(proposal);
  --live_;
  QUORATE_ASSERT(live_ > 0 || bytes_ == 0, "only outstanding proposals count", bytes_);
  proposal = {};
}

void ProposalQueue::trim() {
  while (head_ < list_.size() && list_[head_].request_id.is_none()) {
    ++head_;
  }
  unappended_ = std::max(unappended_, head_);
  constexpr std::size_t kWorthMoving = 256;
  if (head_ == list_.size() || (head_ >= kWorthMoving && head_ >= list_.size() / 2)) {
    list_.erase(list_.begin(), list_.begin() + static_cast<std::ptrdiff_t>(head_));
    unappended_ -= head_;
    head_ = 0;
  }
}

}  // namespace quorate::group
