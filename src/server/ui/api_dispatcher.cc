#include "server/ui/api_dispatcher.h"

#include <algorithm>
#include <exception>
#include <utility>

namespace quorate::ui {
namespace {

constexpr std::string_view kOnce = "once ";  // id prefix of requests whose responses are not cached

/// The request's cache key: identical requests from the same user have the same id.
std::string id_of(const ApiRequest& api_request) {
  std::string id = api_request.name + '\n' + api_request.token;
  for (const auto& [name, value] : api_request.parameters) {
    id += '\n' + std::to_string(value.size()) + ' ' + name + ' ' + value;
  }
  return id;
}

/// Calls `handler` and turns an exception into a 503, so that running out of threads or memory does not end the node.
ApiResponse call_handler(const std::function<ApiResponse(const ApiRequest&)>& handler, const ApiRequest& api_request) {
  try {
    return handler(api_request);
  } catch (const std::exception&) {
    return {.status = 503, .json = R"({"error":"the server is out of threads or memory"})"};
  }
}

}  // namespace

ApiDispatcher::ApiDispatcher(std::function<ApiResponse(const ApiRequest&)> handler, posix::EventLoop& loop)
    : handler_(std::move(handler)), loop_(loop) {}

void ApiDispatcher::dispatch(ApiRequest api_request, Done done) {
  // Logins are not cached, because the cache key (`id`) would contain the password. Writes must run every time.
  const bool is_shared = api_request.name != "login" && !api_request.is_change;
  const std::string id = is_shared ? std::to_string(completed_once_) + ' ' + id_of(api_request)
                                   : std::string(kOnce) + std::to_string(++unshared_count_);
  if (const auto known = pending_.find(id); known != pending_.end()) {
    if (known->second.response) {
      done(*known->second.response);
    } else {
      known->second.waiting.push_back(std::move(done));
    }
    return;
  }
  pending_[id].waiting.push_back(std::move(done));
  const auto worker = std::ranges::min_element(workers_, {}, &Worker::waiting);
  if (worker->thread == nullptr) {
    worker->thread = std::make_unique<posix::WorkerThread>("page");
  }
  ++worker->waiting;
  const auto number = static_cast<std::size_t>(worker - workers_.begin());
  worker->thread->add([this, id, number, api_request = std::move(api_request), alive = std::weak_ptr<bool>(alive_),
                       loop = loop_.shared_task_runner()] {
    loop->post([this, id, number, alive, response = call_handler(handler_, api_request)]() mutable {
      if (!alive.expired()) {
        take(id, number, std::move(response));
      }
    });
  });
}

void ApiDispatcher::take(const std::string& id, std::size_t worker, ApiResponse response) {
  --workers_[worker].waiting;
  PendingRequest& requested = pending_.at(id);
  requested.response = std::move(response);
  requested.since = loop_.now();
  for (const Done& done : std::exchange(requested.waiting, {})) {
    done(*requested.response);
  }
  if (id.starts_with(kOnce)) {  // a write invalidates the cached responses
    ++completed_once_;
    std::erase_if(pending_, [](const auto& entry) { return entry.second.response.has_value(); });
  } else if (pending_.size() > kMaxCached) {
    pending_.erase(id);
  } else if (!expiry_timer_.is_armed()) {
    expiry_timer_.arm(loop_.now() + kCacheTtl);
  }
}

void ApiDispatcher::expire_responses(std::uint64_t) {
  const Instant now = loop_.now();
  Instant next = Instant::max();
  for (auto entry = pending_.begin(); entry != pending_.end();) {
    const bool is_old = entry->second.response && now - entry->second.since >= kCacheTtl;
    if (entry->second.response && !is_old) {
      next = std::min(next, entry->second.since + kCacheTtl);
    }
    entry = is_old ? pending_.erase(entry) : std::next(entry);
  }
  if (next != Instant::max()) {
    expiry_timer_.arm(next);
  }
}

}  // namespace quorate::ui
