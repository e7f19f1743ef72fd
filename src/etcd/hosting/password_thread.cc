#include "etcd/hosting/password_thread.h"

#include <utility>

#include "etcd/files/bcrypt.h"

namespace quorate::etcd {

PasswordThread::PasswordThread(std::uint32_t cost, std::shared_ptr<posix::TaskRunner> loop)
    : cost_(cost), loop_(std::move(loop)), worker_("passwords") {}

bool PasswordThread::hash(std::string password, Callback<std::string> done) {
  if (state_->waiting >= kMaxWaiting) {
    return false;
  }
  ++state_->waiting;
  worker_.add([password = std::move(password), done, cost = cost_, loop = loop_, state = std::weak_ptr(state_)] {
    std::string hash = bcrypt_hash(password, cost);
    loop->post([hash = std::move(hash), done, state] {
      if (const std::shared_ptr<State> present = state.lock()) {
        --present->waiting;
        done(hash);
      }
    });
  });
  return true;
}

/// A dummy hash that matches no password. It has the cost of a real hash, so checking it takes as long.
const std::string& PasswordThread::dummy_hash() {
  if (dummy_hash_.empty()) {
    dummy_hash_ = "$2a$" + std::string(cost_ < 10 ? "0" : "") + std::to_string(cost_) + "$" + std::string(53, '.');
  }
  return dummy_hash_;
}

bool PasswordThread::check(std::string password, std::string hash, Callback<bool> done) {
  if (hash.empty()) {
    hash = dummy_hash();
  }
  std::string key = hash + password;
  if (const auto same = state_->checks.find(key); same != state_->checks.end()) {
    if (same->second.size() >= kMaxWaitersPerCheck) {
      return false;
    }
    same->second.push_back(done);
    return true;
  }
  if (state_->waiting >= kMaxWaiting) {
    return false;
  }
  ++state_->waiting;
  state_->checks[key].push_back(done);
  worker_.add([password = std::move(password), hash = std::move(hash), key = std::move(key), loop = loop_,
               state = std::weak_ptr(state_)] {
    const bool fits = bcrypt_matches(password, hash);
    loop->post([fits, key, state] {
      const std::shared_ptr<State> present = state.lock();
      if (present == nullptr) {
        return;
      }
      --present->waiting;
      // Remove the entry first, because a callback may start a new check with the same key.
      const auto waiters = present->checks.extract(key);
      for (const Callback<bool>& each : waiters.mapped()) {
        each(fits);
      }
    });
  });
  return true;
}

}  // namespace quorate::etcd
