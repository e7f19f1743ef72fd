#include "env/posix/resolver.h"

#include <deque>
#include <map>
#include <mutex>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

namespace quorate::posix {

struct Resolver::Shared {
  using Key = std::pair<std::string, std::uint16_t>;
  struct Name {
    std::vector<LookupCallback> waiting;  ///< non-empty while a lookup of this name is running or queued
    std::vector<SocketAddress> last_result;
  };

  std::shared_ptr<TaskRunner> task_runner;
  std::mutex mutex;  // guards the members below
  std::map<Key, Name> names;
  std::deque<Key> queue;
  std::size_t threads = 0;

  void reply(LookupCallback callback, Result<std::vector<SocketAddress>> result) const {
    task_runner->post(
        [callback = std::move(callback), result = std::move(result)]() mutable { callback(std::move(result)); });
  }
  void finish(const Key& key, const Result<std::vector<SocketAddress>>& result) {
    Name& name = names[key];
    name.last_result = result.value_or(std::vector<SocketAddress>());
    for (LookupCallback& callback : std::exchange(name.waiting, {})) {
      reply(std::move(callback), result);
    }
  }
};

Resolver::Resolver(std::shared_ptr<TaskRunner> task_runner) : shared_(std::make_shared<Shared>()) {
  shared_->task_runner = std::move(task_runner);
}

Resolver::~Resolver() {
  const std::lock_guard lock(shared_->mutex);
  shared_->queue.clear();
}

std::vector<SocketAddress> Resolver::last_result(const env::Address& host) const {
  const std::lock_guard lock(shared_->mutex);
  const auto name = shared_->names.find({host.host, host.port});
  return name == shared_->names.end() ? std::vector<SocketAddress>() : name->second.last_result;
}

void Resolver::look_up(env::Address host, LookupCallback callback) {
  const std::lock_guard lock(shared_->mutex);
  const Shared::Key key(std::move(host.host), host.port);
  auto& names = shared_->names;
  if (names.size() >= kMaxNames) {
    std::erase_if(names, [](const auto& name) { return name.second.waiting.empty(); });
  }
  if (names.contains(key) ? names[key].waiting.size() >= kMaxWaiting : names.size() >= kMaxNames) {
    shared_->reply(std::move(callback),
                   fail(ErrorCode::busy, "'" + key.first + "' does not resolve (too many lookups)"));
    return;
  }
  names[key].waiting.push_back(std::move(callback));
  if (names[key].waiting.size() > 1) {
    return;
  }
  shared_->queue.push_back(key);
  if (shared_->threads == kMaxThreads) {
    return;
  }
  try {
    std::thread([shared = shared_] { work(shared); }).detach();
    ++shared_->threads;
  } catch (const std::system_error& refused) {
    if (shared_->threads == 0) {  // no other thread would run the lookup
      shared_->queue.pop_back();
      shared_->finish(key, fail(ErrorCode::io, "'" + key.first + "' does not resolve (" + refused.what() + ")"));
    }
  }
}

void Resolver::work(const std::shared_ptr<Shared>& shared) {
  std::unique_lock lock(shared->mutex);
  while (!shared->queue.empty()) {
    const Shared::Key key = std::move(shared->queue.front());
    shared->queue.pop_front();
    lock.unlock();
    const Result<std::vector<SocketAddress>> result = posix::look_up({key.first, key.second}, Lookup::full);
    lock.lock();
    shared->finish(key, result);
  }
  --shared->threads;
}

}  // namespace quorate::posix
