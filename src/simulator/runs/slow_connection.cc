#include "simulator/runs/slow_connection.h"

#include <algorithm>
#include <utility>

#include "env/address.h"

namespace quorate::sim {
namespace {

/// A connection begins no request behind this many unread bytes.
constexpr std::size_t kMaxUnsentBytes = 4U << 20;

}  // namespace

SlowConnection::SlowConnection(Behaviour behaviour, NodeEnv& env, admission::MemoryAccounts& memory,
                               admission::Admission& admission)
    : Holder(&memory),
      behaviour_(std::move(behaviour)),
      env_(env),
      memory_(memory),
      admission_(admission),
      reservation_(&memory, Account::reserved, Callback<>::to<&SlowConnection::reserve>(this),
                   env::host_of(behaviour_.remote)) {
  response_room_.emplace(&memory, Account::responses, Callback<>::to<&SlowConnection::respond>(this));
}

bool SlowConnection::has_ended() const {
  return is_cut_off() || (stage_ == Stage::idle && begun_requests_ == behaviour_.requests && unsent_bytes_ == 0);
}

// ---- the client

void SlowConnection::add_watches(std::size_t bytes) {
  if (!is_cut_off() && memory_.may_keep(watch_bytes_ + bytes)) {
    watch_bytes_ += bytes;
    count_memory();
  }
}

void SlowConnection::transfer(Duration time) {
  const auto capacity =
      static_cast<std::size_t>(std::uint64_t{behaviour_.bytes_per_second} *
                               static_cast<std::uint64_t>(time / std::chrono::milliseconds(1)) / 1000);
  for (std::size_t* waiting : {&missing_bytes_, &unsent_bytes_}) {
    const std::size_t moved = std::min(*waiting, capacity);
    *waiting -= moved;
    transferred_bytes_ += moved;
  }
  count_memory();
  if (stage_ == Stage::receiving && missing_bytes_ == 0) {
    ask_admission();
  }
  begin_request();
}

// ---- the way of a request

void SlowConnection::begin_request() {
  if (stage_ != Stage::idle || begun_requests_ == behaviour_.requests || unsent_bytes_ >= kMaxUnsentBytes) {
    return;
  }
  ++begun_requests_;
  if (behaviour_.operation == Operation::write) {
    reserve(0);
  } else {
    ask_admission();
  }
}

void SlowConnection::reserve(std::uint64_t) {
  stage_ = Stage::reserving;
  if (reservation_.has_room()) {
    stage_ = Stage::receiving;
    request_bytes_ = missing_bytes_ = behaviour_.message_bytes;
    count_memory();
  }
}

void SlowConnection::ask_admission() {
  stage_ = Stage::in_progress;
  const std::size_t known_bytes = behaviour_.operation == Operation::sized_read ? behaviour_.message_bytes : 0;
  const admission::Admission::Client client{.user = {}, .connection = behaviour_.remote};
  const admission::Admission::Demand demand{.cost = admission::cost_of({.read_bytes = behaviour_.message_bytes}),
                                            .write_bytes = request_bytes_,
                                            .response_bytes = known_bytes};
  if (admission::Admission::Grant grant = admission_.try_admit(client, demand)) {
    on_admitted(0, std::move(grant));
  } else {
    admission_.enqueue(client, demand, waiter_,
                       Callback<admission::Admission::Grant>::to<&SlowConnection::on_admitted>(this));
  }
}

void SlowConnection::on_admitted(std::uint64_t, admission::Admission::Grant grant) {
  grant_ = std::move(grant);
  service_timer_.arm(env_.now() + behaviour_.service_time);
}

void SlowConnection::respond(std::uint64_t) {
  if (behaviour_.operation == Operation::unsized_read && !response_room_->admits(behaviour_.message_bytes)) {
    grant_ = {};
    return;
  }
  stage_ = Stage::idle;
  request_bytes_ = 0;
  unsent_bytes_ += behaviour_.operation == Operation::write ? 0 : behaviour_.message_bytes;
  grant_ = {};
  count_memory();
  begin_request();
}

// ---- memory

void SlowConnection::count_memory() {
  kept_.set(watch_bytes_);
  reserved_.set(request_bytes_);
  responses_.set(unsent_bytes_);
  if (!is_cut_off()) {
    memory_.update();
  }
}

std::size_t SlowConnection::backlog_bytes() const {
  return unsent_bytes_ + (stage_ == Stage::receiving ? request_bytes_ : 0);
}

void SlowConnection::sample_progress() {
  progress_.add({.backlog_bytes = backlog_bytes(), .transferred_bytes = transferred_bytes_});
}

std::size_t SlowConnection::stalled_bytes() const { return std::min(progress_.stalled_bytes(), backlog_bytes()); }

void SlowConnection::cut_off() {
  stage_ = Stage::cut_off;
  reservation_.cancel();
  waiter_.cancel();
  response_room_.reset();
  service_timer_.cancel();
  grant_ = {};
  watch_bytes_ = request_bytes_ = missing_bytes_ = unsent_bytes_ = 0;
  count_memory();
}

}  // namespace quorate::sim
