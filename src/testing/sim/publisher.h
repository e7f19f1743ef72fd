#pragma once
// Publishes a node's member information through consensus at every start, as node::Publisher does.
// Owned by the node's incarnation.

#include <utility>

#include "etcd/service/kv_service.h"

namespace quorate::sim {

class Publisher {
 public:
  Publisher(etcd::KvService& service, env::Loop& loop, const env::Clock& clock, Buffer member = {})
      : service_(service), loop_(loop), clock_(clock), member_(std::move(member)) {}

  void publish(std::uint64_t = 0) {
    service_.publish_member(member_, Instant::max(), service::ResponseCallback::to<&Publisher::on_published>(this));
  }

 private:
  static constexpr Duration kRetryPause = std::chrono::milliseconds(20);

  void on_published(std::uint64_t, const service::Response& response) {
    if (response.outcome != service::Outcome::ok && response.outcome != service::Outcome::stopped) {
      loop_.arm(clock_.now() + kRetryPause, Callback<>::to<&Publisher::publish>(this));
    }
  }

  etcd::KvService& service_;
  env::Loop& loop_;
  const env::Clock& clock_;
  const Buffer member_;
};

}  // namespace quorate::sim
