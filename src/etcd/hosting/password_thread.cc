#include "etcd/hosting/password_thread.h"

#include <utility>

#include "etcd/files/bcrypt.h"

namespace quorate::etcd {

PasswordThread::PasswordThread(std::uint32_t cost, std::shared_ptr<posix::TaskRunner> loop)
    : cost_(cost),
      dummy_hash_("$2a$" + std::string(cost < 10 ? "0" : "") + std::to_string(cost) + "$" + std::string(53, '.')),
      loop_(std::move(loop)),
      worker_("passwords") {}

template <class Outcome, class Work>
void PasswordThread::run(Work work, Callback<Outcome> done) {
  worker_.add([work = std::move(work), done, loop = loop_, alive = std::weak_ptr(alive_)] {
    loop->post([outcome = work(), done, alive] {
      if (!alive.expired()) {
        done(outcome);
      }
    });
  });
}

void PasswordThread::hash(std::string password, Callback<std::string> done) {
  run([password = std::move(password), cost = cost_] { return bcrypt_hash(password, cost); }, done);
}

void PasswordThread::check(std::string password, std::string hash, Callback<bool> done) {
  if (hash.empty()) {
    hash = dummy_hash_;
  }
  run([password = std::move(password), hash = std::move(hash)] { return bcrypt_matches(password, hash); }, done);
}

}  // namespace quorate::etcd
