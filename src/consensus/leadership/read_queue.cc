#include "consensus/leadership/read_queue.h"

#include <algorithm>
#include <limits>

namespace quorate::consensus {

void ReadQueue::begin(std::uint64_t round, LogIndex index) {
  for (auto read = reads_.rbegin(); read != reads_.rend() && read->round == 0; ++read) {
    read->round = round;
    read->index = index;
  }
}

std::optional<ReadQueue::Read> ReadQueue::take_confirmed(std::uint64_t confirmed) {
  if (round() == 0 || round() > confirmed) {
    return std::nullopt;
  }
  const Read read = reads_.front();
  reads_.pop_front();
  return read;
}

std::vector<ReadQueue::Read> ReadQueue::take_all() {
  std::vector<Read> all(reads_.begin(), reads_.end());
  reads_.clear();
  return all;
}

void ReadQueue::hash_into(Hasher& hasher) const {
  std::uint64_t oldest = std::numeric_limits<std::uint64_t>::max();
  for (const Read& read : reads_) {
    oldest = read.request_id.is_none() ? oldest : std::min(oldest, read.request_id.value());
  }
  for (const Read& read : reads_) {
    hasher.add(read.from);
    hasher.add(read.request_id.is_none() ? 0 : read.request_id.value() - oldest + 1);
    hasher.add(read.incarnation);
    hasher.add(read.number);
    hasher.add(read.round);
    hasher.add(read.index);
  }
}

std::uint64_t ForwardedReads::add(RequestId request_id) {
  reads_.push_back({request_id, ++last_number_});
  return last_number_;
}

std::vector<RequestId> ForwardedReads::take_up_to(std::uint64_t number) {
  std::vector<RequestId> taken;
  while (!reads_.empty() && reads_.front().number <= number) {
    taken.push_back(reads_.front().request_id);
    reads_.pop_front();
  }
  return taken;
}

bool ForwardedReads::must_resend() {
  const bool is_old = !reads_.empty() && reads_.front().number <= old_up_to_;
  old_up_to_ = last_number_;
  return is_old;
}

void ForwardedReads::hash_into(Hasher& hasher) const {
  for (const Read& read : reads_) {
    hasher.add(read.request_id.value() - reads_.front().request_id.value());
    hasher.add(last_number_ - read.number);
  }
  hasher.add(last_number_ - old_up_to_);
}

}  // namespace quorate::consensus
