#include "server/listen/client_memory.h"

#include <algorithm>

namespace quorate::server {

void ClientMemory::count(Holder& holder) {
  set(holder, holder.held_bytes());
  if (bytes_ <= limit_bytes_) {
    return;
  }
  for (Holder* each : std::vector(holders_)) {  // sockets have taken bytes since their last count
    set(*each, each->held_bytes());
  }
  while (bytes_ > limit_bytes_) {
    Holder& largest = **std::ranges::max_element(holders_, {}, &Holder::bytes_);
    ++cut_off_count_;
    report_(largest.remote(), largest.bytes_);
    set(largest, 0);
    largest.cut_off();
  }
}

void ClientMemory::set(Holder& holder, std::size_t bytes) {
  if (holder.bytes_ == 0 && bytes != 0) {
    holder.index_ = holders_.size();
    holders_.push_back(&holder);
  } else if (holder.bytes_ != 0 && bytes == 0) {
    holders_.back()->index_ = holder.index_;
    holders_[holder.index_] = holders_.back();
    holders_.pop_back();
  }
  bytes_ = bytes_ - holder.bytes_ + bytes;
  holder.bytes_ = bytes;
}

}  // namespace quorate::server
