#pragma once
// etcd's Lock and Election services. Each call is a Recipe.
//
// Invariants:
//   1. A client that goes away while it waits for a lock or for leadership leaves no key behind.
//   2. An error of an inner call reaches the client with its text, and with the code UNKNOWN, as in etcd.
// Owned by the Api, on the loop.

#include <memory>
#include <unordered_map>
#include <vector>

#include "etcd/api/api.h"

namespace quorate::etcd {

class Recipe;

class RecipeService {
 public:
  explicit RecipeService(Api& api);
  ~RecipeService();
  RecipeService(const RecipeService&) = delete;
  RecipeService& operator=(const RecipeService&) = delete;

  void begin(rpc::Call& call, MethodId method, ByteView request);
  /// The client went away.
  void forget(const rpc::Call& call);
  void on_writable(const rpc::Call& call);
  /// Ends the calls that wait for other clients.
  void drain();
  void shut_down();
  [[nodiscard]] std::size_t count() const { return recipes_.size(); }

  // ---- for recipes
  [[nodiscard]] Api& api() { return api_; }
  void answer(rpc::Call& call, const Buffer& message);
  [[nodiscard]] env::Loop& loop();
  /// Destroys the recipe, and ends its call if the client still waits.
  void end(Recipe& recipe, RpcStatus status);

 private:
  [[nodiscard]] Recipe* find(const rpc::Call& call) const;

  Api& api_;
  std::vector<std::unique_ptr<Recipe>> recipes_;
  std::unordered_map<const rpc::Call*, Recipe*> by_call_;  ///< only for look-ups
};

}  // namespace quorate::etcd
