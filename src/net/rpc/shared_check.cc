#include "net/rpc/shared_check.h"

#include <iterator>

#include "base/assert.h"

namespace quorate::rpc {

SharedCheck::~SharedCheck() {
  move_all(next_, current_);
  for (const Waiting& waiting : current_) {
    waiting.responder->set_producer(nullptr);
  }
}

void SharedCheck::move_all(std::list<Waiting>& from, std::list<Waiting>& to) {
  for (Waiting& waiting : from) {
    waiting.list = &to;
  }
  to.splice(to.end(), from);
}

void SharedCheck::wait(std::shared_ptr<HttpResponder> responder, Done done) {
  Waiting& waiting = next_.emplace_back();
  waiting.list = &next_;
  waiting.place = std::prev(next_.end());
  waiting.responder = std::move(responder);
  waiting.responder->set_producer(&waiting);
  waiting.done = std::move(done);
  begin_if_needed();
}

void SharedCheck::begin_if_needed() {
  if (!is_running_ && !next_.empty()) {
    is_running_ = true;
    move_all(next_, current_);
    begin_();
  }
}

void SharedCheck::finish(std::string_view failure) {
  QUORATE_ASSERT(is_running_, "a check ends once", current_.size());
  if (!failure.empty()) {
    move_all(next_, current_);
  }
  // A response may make its connection pass the next request. That one joins next_, because the check still runs.
  while (!current_.empty()) {
    std::shared_ptr<HttpResponder> responder = std::move(current_.front().responder);
    const Done done = std::move(current_.front().done);
    current_.pop_front();
    responder->set_producer(nullptr);
    done(std::move(responder), failure);
  }
  is_running_ = false;
  begin_if_needed();
}

}  // namespace quorate::rpc
