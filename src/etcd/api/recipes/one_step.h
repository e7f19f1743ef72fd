#pragma once
// The calls of the Lock and Election services that take one request: Unlock, Proclaim, Resign, Leader.
//
// Owned by the RecipeService, on the loop.

#include <string>
#include <utility>

#include "etcd/api/recipes/recipe.h"
#include "etcd/election.pb.h"
#include "etcd/lock.pb.h"

namespace quorate::etcd {

/// A recipe with one inner request. If that request fails, the client's call fails.
class OneStep : public Recipe {
 public:
  using Recipe::Recipe;

 protected:
  void on_failure(rpc::Code code, const std::string& text) override;
};

class Unlock final : public OneStep {
 public:
  Unlock(RecipeService& service, rpc::Call& call, const v3lockpb::UnlockRequest& request)
      : OneStep(service, call), key_(request.key()) {}
  void begin() override;

 protected:
  void on_response(ByteView message) override;

 private:
  const std::string key_;
};

/// Updates the value of the election's current leader, without starting a new election.
class Proclaim final : public OneStep {
 public:
  Proclaim(RecipeService& service, rpc::Call& call, v3electionpb::ProclaimRequest request)
      : OneStep(service, call), request_(std::move(request)) {}
  void begin() override;

 protected:
  void on_response(ByteView message) override;

 private:
  const v3electionpb::ProclaimRequest request_;
};

class Resign final : public OneStep {
 public:
  Resign(RecipeService& service, rpc::Call& call, const v3electionpb::ResignRequest& request)
      : OneStep(service, call), leader_(request.leader()) {}
  void begin() override;

 protected:
  void on_response(ByteView message) override;

 private:
  const v3electionpb::LeaderKey leader_;
};

class Leader final : public OneStep {
 public:
  Leader(RecipeService& service, rpc::Call& call, const v3electionpb::LeaderRequest& request)
      : OneStep(service, call), prefix_(request.name() + "/") {}
  void begin() override;

 protected:
  void on_response(ByteView message) override;

 private:
  const std::string prefix_;
};

}  // namespace quorate::etcd
