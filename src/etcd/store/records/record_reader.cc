#include "etcd/store/records/record_reader.h"

#include <utility>

#include "base/assert.h"

namespace quorate::etcd::store {

void RecordReader::begin(bool keep_all) {
  ++round_;
  missed_ = 0;
  keep_all_ = keep_all;
  used_.clear();
}

env::Lookup::State RecordReader::read(Revision at, Buffer& value) {
  using State = env::Lookup::State;
  if (const Buffer* block = recent_.find(at)) {
    value = block->slice(kRevisionKeyBytes, block->size() - kRevisionKeyBytes);
    return State::value;
  }
  if (const auto held = held_.find(at); held != held_.end()) {
    value = held->second.value;
    // Mark the record as in use, so that drop_old() does not evict it during a long attempt.
    held->second.round = round_;
    used_.push_back(at);
    return State::value;
  }
  if (cache_.find(at, value)) {
    if (keep_all_) {
      hold(at, {value, round_});
      used_.push_back(at);
    }
    return State::value;
  }
  if (missed_ >= kMaxFetches) {
    ++missed_;
    return State::pending;
  }
  const RevisionKey key = keys_.revision(at);
  env::Lookup found = records_.get({key.data(), key.size()}, Callback<>::to<&RecordReader::on_arrived>(this, round_));
  if (found.state == State::value) {
    value = std::move(found.value);
    cache_.insert(at, value);
    if (keep_all_) {
      hold(at, {value, round_});
      used_.push_back(at);
    }
  } else if (found.state == State::pending) {
    ++missed_;
    Round& round = rounds_[round_];
    ++round.outstanding;
    round.wanted.push_back(at);
  }
  return found.state;
}

group::WorkStatus RecordReader::finish(Callback<> ready) {
  keep_all_ = false;
  if (missed_ > 0) {
    rounds_[round_].ready = ready;
    return group::WorkStatus::pending;
  }
  release_used();
  return group::WorkStatus::done;
}

void RecordReader::release_used() {
  for (const Revision at : used_) {
    if (const auto held = held_.find(at); held != held_.end()) {
      held_bytes_ -= held->second.value.size();
      cache_.insert(at, held->second.value);
      held_.erase(held);
    }
  }
  used_.clear();
}

void RecordReader::read_ahead(Revision from, Revision to, std::size_t max_bytes) {
  const auto done = Callback<Result<env::RecordPage>>::to<&RecordReader::on_read_ahead>(this, round_);
  if (start_scan(from, to, max_bytes, done)) {
    ++rounds_.at(round_).outstanding;
  }
}

void RecordReader::prefetch(Revision from, Revision to, std::size_t max_bytes) {
  if (!is_prefetching_) {
    const auto done = Callback<Result<env::RecordPage>>::to<&RecordReader::on_prefetched>(this);
    is_prefetching_ = start_scan(from, to, max_bytes, done);
  }
}

bool RecordReader::start_scan(Revision from, Revision to, std::size_t max_bytes,
                              Callback<Result<env::RecordPage>> done) {
  if (Buffer next; cache_.find(from, next) || (from.sub == 1 && cache_.find({from.main + 1, 0}, next))) {
    return false;  // the cache has lost only one record of the last scan
  }
  const RevisionKey first = keys_.revision(from);
  const RevisionKey end = keys_.revision(to);
  records_.read_page_for_client(records_.scan({first.data(), first.size()}, {end.data(), end.size()}), max_bytes, done);
  return true;
}

/// An error is ignored here, because the engine reports it to the node.
void RecordReader::cache_page(const Result<env::RecordPage>& page) {
  if (!page) {
    return;
  }
  ByteView rest = page->bytes;
  for (const auto [key, value] : page->sizes) {
    cache_.insert(RecordKeys::revision_in(rest), Buffer::copy_of(rest.substr(key, value)));
    rest.remove_prefix(key + value);
  }
}

void RecordReader::on_read_ahead(std::uint64_t round, Result<env::RecordPage> page) {
  cache_page(page);
  on_arrived(round);
}

void RecordReader::on_prefetched(std::uint64_t, Result<env::RecordPage> page) {
  cache_page(page);
  is_prefetching_ = false;
}

void RecordReader::on_arrived(std::uint64_t number) {
  const auto it = rounds_.find(number);
  if (it == rounds_.end()) {
    return;
  }
  Round& round = it->second;
  QUORATE_ASSERT(round.outstanding > 0, "each fetch arrives once", number);
  if (--round.outstanding > 0) {
    return;
  }
  for (const Revision at : round.wanted) {
    const RevisionKey key = keys_.revision(at);
    const env::Lookup found =
        records_.get({key.data(), key.size()}, Callback<>::to<&RecordReader::on_late>(this, number));
    if (found.state == env::Lookup::State::value) {
      hold(at, {found.value, number});
    }
  }
  const Callback<> ready = round.ready;
  rounds_.erase(it);
  drop_old(number);
  if (ready) {
    ready();
  }
}

void RecordReader::hold(Revision at, Held held) {
  const std::size_t size = held.value.size();
  if (held_.try_emplace(at, std::move(held)).second) {
    held_bytes_ += size;
  }
}

/// If the fetched records take too much memory, drops those that were not fetched for the read attempt `newest_round`,
/// the oldest revisions first.
void RecordReader::drop_old(std::uint64_t newest_round) {
  for (auto held = held_.begin(); held != held_.end() && held_bytes_ > kHeldBytes;) {
    if (held->second.round == newest_round) {
      ++held;
      continue;
    }
    held_bytes_ -= held->second.value.size();
    held = held_.erase(held);
  }
}

}  // namespace quorate::etcd::store
