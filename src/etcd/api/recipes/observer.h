#pragma once
// Implements Observe: streams the election's current leader, each change of its value, and each new leader.
//
// Owned by the RecipeService, on the loop.

#include <string>

#include "etcd/api/recipes/recipe.h"
#include "etcd/election.pb.h"

namespace quorate::etcd {

class Observer final : public Recipe {
 public:
  Observer(RecipeService& service, rpc::Call& call, const v3electionpb::LeaderRequest& request)
      : Recipe(service, call), prefix_(request.name() + "/") {}
  void begin() override;
  void on_drain() override;

 protected:
  void on_response(ByteView message) override;
  void on_failure(rpc::Code code, const std::string& text) override;

 private:
  enum class Stage : std::uint8_t {
    looking,   ///< looking up the leader
    waiting,   ///< no leader; waiting for the first key
    following  ///< watching the leader's key
  };

  void on_first_keys(const etcdserverpb::WatchResponse& seen);
  void on_changes(const etcdserverpb::WatchResponse& seen);
  void show(const etcdserverpb::ResponseHeader& header, const mvccpb::KeyValue& leader);
  void follow(const std::string& key, std::int64_t from_revision);

  const std::string prefix_;
  Stage stage_ = Stage::looking;
};

}  // namespace quorate::etcd
