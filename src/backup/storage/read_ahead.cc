#include "backup/storage/read_ahead.h"

#include <algorithm>

namespace quorate::backup {

Result<std::string> ReadAhead::next() {
  std::unique_lock lock(mutex_);
  while (threads_.size() < std::min(window_.objects(), names_.size() - returned_)) {
    threads_.emplace_back(std::bind_front(&ReadAhead::work, this));
  }
  has_fetched_.wait(lock, [this] { return fetched_.contains(returned_); });
  Result<std::string> object = std::move(fetched_.extract(returned_).mapped());
  if (!object) {
    lock.unlock();
    object = store_.get(names_[returned_]);
    lock.lock();
  }
  ++returned_;
  window_.note_read(object ? object->size() : 0);
  has_room_.notify_all();
  return object;
}

void ReadAhead::work(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (has_room_.wait(lock, stop, [this] { return may_start(); }) && !stop.stop_requested()) {
    const std::size_t position = started_++;
    const std::size_t max_bytes = window_.max_object_bytes();
    lock.unlock();
    Result<std::string> object = fetch_(names_[position], max_bytes);
    lock.lock();
    fetched_.emplace(position, std::move(object));
    has_fetched_.notify_one();
  }
}

}  // namespace quorate::backup
