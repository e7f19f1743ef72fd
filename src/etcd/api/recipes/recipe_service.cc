#include "etcd/api/recipes/recipe_service.h"

#include <utility>

#include "base/assert.h"
#include "etcd/api/recipes/contender.h"
#include "etcd/api/recipes/leadership_recipes.h"
#include "etcd/api/recipes/recipe.h"
#include "etcd/election.pb.h"
#include "etcd/lock.pb.h"

namespace quorate::etcd {
namespace {

constexpr RpcStatus kNoLeaderKey = {rpc::Code::unknown, "\"leader\" field must be provided"};

/// Null if the bytes cannot be decoded, or `refusal` says what is missing.
std::unique_ptr<Recipe> make_recipe(RecipeService& service, rpc::Call& call, MethodId method, ByteView bytes,
                                    RpcStatus& refusal) {
  switch (method) {
    case MethodId::lock: {
      v3lockpb::LockRequest request;
      return parse(request, bytes) ? std::make_unique<Contender>(service, call, request) : nullptr;
    }
    case MethodId::unlock: {
      v3lockpb::UnlockRequest request;
      return parse(request, bytes) ? std::make_unique<Unlock>(service, call, request.key()) : nullptr;
    }
    case MethodId::campaign: {
      v3electionpb::CampaignRequest request;
      return parse(request, bytes) ? std::make_unique<Contender>(service, call, request) : nullptr;
    }
    case MethodId::proclaim: {
      v3electionpb::ProclaimRequest request;
      if (!parse(request, bytes)) {
        return nullptr;
      }
      refusal = request.has_leader() ? RpcStatus{} : kNoLeaderKey;
      return std::make_unique<Proclaim>(service, call, request);
    }
    case MethodId::resign: {
      v3electionpb::ResignRequest request;
      if (!parse(request, bytes)) {
        return nullptr;
      }
      refusal = request.has_leader() ? RpcStatus{} : kNoLeaderKey;
      return std::make_unique<Resign>(service, call, request.leader());
    }
    default: {
      v3electionpb::LeaderRequest request;
      if (!parse(request, bytes)) {
        return nullptr;
      }
      return method == MethodId::leader
                 ? std::unique_ptr<Recipe>(std::make_unique<Leader>(service, call, request.name()))
                 : std::make_unique<Observer>(service, call, request.name());
    }
  }
}

}  // namespace

RecipeService::RecipeService(Api& api) : api_(api) {}
RecipeService::~RecipeService() = default;

void RecipeService::begin(rpc::Call& call, MethodId method, ByteView request) {
  RpcStatus refusal = {};
  std::unique_ptr<Recipe> recipe = make_recipe(*this, call, method, request, refusal);
  if (recipe == nullptr || refusal.code != rpc::Code::ok) {
    api_.finish(call, recipe == nullptr ? kMalformed : refusal);
    return;
  }
  recipe->place = recipes_.size();
  by_call_.emplace(&call, recipe.get());
  recipes_.push_back(std::move(recipe));
  recipes_.back()->begin();
}

Recipe* RecipeService::find(const rpc::Call& call) const {
  const auto found = by_call_.find(&call);
  return found == by_call_.end() ? nullptr : found->second;
}

void RecipeService::forget(const rpc::Call& call) {
  Recipe* recipe = find(call);
  if (recipe == nullptr) {
    return;
  }
  by_call_.erase(&call);
  recipe->forget_call();
  if (!recipe->on_client_gone()) {
    end(*recipe, {});
  } else {
    recipe->on_writable();  // an answer may have waited for the client
  }
}

void RecipeService::on_writable(const rpc::Call& call) {
  if (Recipe* recipe = find(call); recipe != nullptr) {
    recipe->on_writable();
  }
}

void RecipeService::drain() {
  for (std::size_t i = recipes_.size(); i > 0; --i) {  // ending one moves the last one to its place
    recipes_[i - 1]->on_drain();
  }
}

void RecipeService::shut_down() {
  while (!recipes_.empty()) {
    end(*recipes_.back(), kStopped);
  }
}

env::Loop& RecipeService::loop() { return api_.loop_; }

void RecipeService::answer(rpc::Call& call, const Buffer& message) { api_.answer(call, {&message, 1}); }

void RecipeService::end(Recipe& recipe, RpcStatus status) {
  const std::size_t place = recipe.place;
  QUORATE_ASSERT(place < recipes_.size() && recipes_[place].get() == &recipe, "a recipe ends once", place);
  std::swap(recipes_[place], recipes_.back());
  recipes_[place]->place = place;
  const std::unique_ptr<Recipe> ended = std::move(recipes_.back());
  recipes_.pop_back();
  if (ended->call() != nullptr) {
    by_call_.erase(ended->call());
    api_.finish(*ended->call(), status);
  }
}

}  // namespace quorate::etcd
