// Runs random commands against a naive model: a map from paths to nodes, and a copy of it for each multi. Compares
// errors, names, stats, data and events. Occasionally the store restarts from the storage engine's records, or is
// replaced by a snapshot (E-02).
#include <map>
#include <random>

#include <gtest/gtest.h>

#include "zookeeper/tree/path.h"
#include "zookeeper/tree/store_world_for_test.h"

namespace quorate::zookeeper::tree {
namespace {

using test::Client;
using test::Creation;
using test::MultiOperation;
using test::World;

struct ModelNode {
  Stat stat;
  std::optional<std::string> data;
  std::int32_t created = 0;
  bool is_container = false;
};

/// Models only open ACLs and valid paths; store_test.cc covers the rest.
class Model {
 public:
  Model() {
    for (const char* path : {"/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"}) {
      nodes[path].data = "";
    }
    nodes["/"].stat.child_count = 1;
    nodes["/"].stat.cversion = -1;
    nodes["/zookeeper"].stat.child_count = 2;
    nodes["/zookeeper"].stat.cversion = -2;
  }

  ErrorCode create(std::string path, const Creation& creation, std::int64_t session, Stamp stamp) {
    const std::string parent_path = parent(path);
    const auto above = nodes.find(parent_path);
    if (above == nodes.end()) {
      return ErrorCode::no_node;
    }
    if (creation.mode == CreateMode::persistent_sequential || creation.mode == CreateMode::ephemeral_sequential) {
      const std::string number = std::to_string(above->second.created);
      path += std::string(10 - number.size(), '0') + number;
    }
    if (nodes.contains(path)) {
      return ErrorCode::node_exists;
    }
    if (above->second.stat.ephemeral_owner != 0) {
      return ErrorCode::no_children_for_ephemerals;
    }
    const bool is_ephemeral =
        creation.mode == CreateMode::ephemeral || creation.mode == CreateMode::ephemeral_sequential;
    ++above->second.created;
    ++above->second.stat.cversion;
    ++above->second.stat.child_count;
    above->second.stat.pzxid = stamp.zxid;
    nodes[path] = {.stat = {.czxid = stamp.zxid,
                            .mzxid = stamp.zxid,
                            .ctime_ms = stamp.time_ms,
                            .mtime_ms = stamp.time_ms,
                            .ephemeral_owner = is_ephemeral ? session : 0,
                            .data_length = length(creation.data),
                            .pzxid = stamp.zxid},
                   .data = creation.data};
    events.push_back("+" + path);
    last_created = path;
    return ErrorCode::ok;
  }
  ErrorCode erase(const std::string& path, std::int32_t version, Stamp stamp) {
    if (is_permanent(path)) {
      return ErrorCode::bad_arguments;
    }
    const auto found = nodes.find(path);
    if (found == nodes.end()) {
      return ErrorCode::no_node;
    }
    if (version != -1 && version != found->second.stat.version) {
      return ErrorCode::bad_version;
    }
    if (found->second.stat.child_count > 0) {
      return ErrorCode::not_empty;
    }
    nodes.erase(found);
    Stat& above = nodes.at(parent(path)).stat;
    ++above.cversion;
    --above.child_count;
    above.pzxid = stamp.zxid;
    events.push_back("-" + path);
    return ErrorCode::ok;
  }
  ErrorCode set_data(const std::string& path, const std::optional<std::string>& data, std::int32_t version,
                     Stamp stamp) {
    if (const ErrorCode error = check(path, version); error != ErrorCode::ok) {
      return error;
    }
    ModelNode& node = nodes.at(path);
    node.data = data;
    node.stat.data_length = length(data);
    node.stat.mzxid = stamp.zxid;
    node.stat.mtime_ms = stamp.time_ms;
    ++node.stat.version;
    events.push_back("=" + path);
    return ErrorCode::ok;
  }
  [[nodiscard]] ErrorCode check(const std::string& path, std::int32_t version) const {
    const auto found = nodes.find(path);
    if (found == nodes.end()) {
      return ErrorCode::no_node;
    }
    return version == -1 || version == found->second.stat.version ? ErrorCode::ok : ErrorCode::bad_version;
  }
  void end(std::int64_t session, Stamp stamp) {
    std::vector<std::string> owned;
    for (const auto& [path, node] : nodes) {
      if (node.stat.ephemeral_owner == session) {
        owned.push_back(path);
      }
    }
    for (const std::string& path : owned) {
      erase(path, -1, stamp);
    }
  }

  std::map<std::string, ModelNode> nodes;
  std::vector<std::string> events;
  std::string last_created;

 private:
  static std::string parent(const std::string& path) {
    const std::string above(parent_of(path));
    return above.empty() ? "/" : above;
  }
  static std::int32_t length(const std::optional<std::string>& data) {
    return data ? static_cast<std::int32_t>(data->size()) : 0;
  }
};

class RandomRun {
 public:
  explicit RandomRun(std::uint64_t seed) : random_(seed) {
    for (int i = 0; i < 3; ++i) {
      clients_.push_back(world_.connect());
    }
  }

  void step() {
    Client& client = clients_[below(clients_.size())];
    world_.events.clear();
    model_.events.clear();
    const Stamp stamp{world_.store->zxid() + 1, static_cast<std::int64_t>(1000 + world_.log.size())};
    if (below(40) == 0) {
      model_.end(client.session, stamp);
      EXPECT_EQ(world_.end(client).error, ErrorCode::ok);
      std::ranges::sort(model_.events);  // a session's nodes have no order
      std::ranges::sort(world_.events);
      ASSERT_EQ(world_.events, model_.events);
      client = world_.connect();
      return;
    }
    if (below(4) == 0) {
      run_multi(client, stamp);
    } else {
      const Made made = make(client, stamp, model_);
      const Reply reply = world_.write(client, made.request.operation, made.request.body);
      ASSERT_EQ(reply.error, made.error) << std::to_underlying(made.request.operation);
      if (made.error == ErrorCode::ok && made.request.operation == Operation::create2) {
        JuteReader in(reply.body.view());
        ASSERT_EQ(in.string(), model_.last_created);
        ASSERT_EQ(Stat::read(in), model_.nodes.at(model_.last_created).stat);
      }
    }
    ASSERT_EQ(world_.events, model_.events);
  }

  void compare() {
    ASSERT_EQ(world_.store->tree().nodes().size(), model_.nodes.size());
    std::uint64_t bytes = 0;
    for (const auto& [path, node] : model_.nodes) {
      const NodeIndex index = world_.store->tree().nodes().find(path);
      ASSERT_NE(index, kNoNode) << path;
      ASSERT_EQ(world_.store->tree().stat(index), node.stat) << path;
      ASSERT_EQ(world_.store->tree().nodes().data(index), node.data) << path;
      ASSERT_EQ(world_.store->tree().nodes().path(index), path);
      bytes += node.data.value_or("").size();
    }
    ASSERT_EQ(world_.store->tree().nodes().data_bytes(), bytes);
  }

  /// The tail of the log is not durable.
  void save_some() { world_.save(LogIndex(world_.log.size() - below(20))); }
  void restart() {
    save_some();
    const std::uint64_t hash = world_.hash();
    world_.restart();
    ASSERT_EQ(world_.hash(), hash);
  }
  /// Restores the store from its own snapshot, as after a transfer from another node.
  void replace() {
    world_.save(world_.store->applied());
    const std::uint64_t hash = world_.hash();
    const Generation next = world_.generation.next();
    const group::RecordSpace space{GroupId(1), world_.generation};
    env::RecordBatch copy;
    world_.store->begin_restore(next);
    for (const auto cursor = world_.records.scan(space.first().view(), space.end_key().view()); cursor->valid();
         cursor->next()) {
      const ByteView key = cursor->key().substr(group::kSpaceBytes);
      ASSERT_TRUE(world_.store->restore(key, cursor->value()).has_value());
      if (next.value() % 2 == 0 && copy.ops.size() == 2) {
        world_.store->defer_restore();
      }
      const std::string moved = std::string(group::RecordSpace{GroupId(1), next}.first().view()).append(key);
      copy.put(Buffer::copy_of(moved), Buffer::copy_of(cursor->value()));
    }
    ASSERT_TRUE(world_.records.write(std::move(copy)).has_value());
    ASSERT_EQ(world_.store->finish_restore(), world_.store->applied());
    world_.store->adopt_restored();
    world_.generation = next;
    ASSERT_EQ(world_.hash(), hash);
  }
  [[nodiscard]] std::size_t below(std::size_t bound) { return random_() % bound; }

 private:
  struct Made {
    MultiOperation request;
    ErrorCode error = ErrorCode::ok;
  };

  std::string path() {
    std::string path;
    for (std::size_t depth = below(3); depth < 3; ++depth) {
      path += "/" + std::string(1, static_cast<char>('a' + below(4)));
    }
    return below(30) == 0 ? "/zookeeper" : path;
  }
  std::optional<std::string> data() {
    return below(10) == 0 ? std::nullopt : std::optional(std::string(below(20), 'x'));
  }
  std::int32_t version() { return below(3) == 0 ? static_cast<std::int32_t>(below(3)) : -1; }

  /// A random request, and its effect on the model.
  Made make(const Client& client, Stamp stamp, Model& model) {
    const std::string where = path();
    const std::int32_t expected = version();
    switch (below(8)) {
      case 0:
      case 1: return {{Operation::erase, test::erase_body(where, expected)}, model.erase(where, expected, stamp)};
      case 2:
      case 3: {
        const std::optional<std::string> value = data();
        return {{Operation::set_data, test::set_data_body(where, value, expected)},
                model.set_data(where, value, expected, stamp)};
      }
      default: {
        const Creation creation{.path = where, .data = data(), .mode = static_cast<CreateMode>(below(5))};
        return {{Operation::create2, test::create_body(creation)},
                model.create(where, creation, client.session, stamp)};
      }
    }
  }
  void run_multi(Client& client, Stamp stamp) {
    Model changed = model_;
    std::vector<MultiOperation> requests;
    std::vector<std::int32_t> errors;
    bool has_failed = false;
    for (std::size_t left = below(6); left > 0; --left) {
      Model ignored = changed;
      const Made made = make(client, stamp, has_failed ? ignored : changed);
      requests.push_back(made.request);
      errors.push_back(std::to_underlying(has_failed ? ErrorCode::runtime_inconsistency : made.error));
      has_failed = has_failed || made.error != ErrorCode::ok;
    }
    const Reply reply = world_.write(client, Operation::multi, test::multi_body(requests));
    ASSERT_EQ(reply.error, ErrorCode::ok);
    ASSERT_EQ(test::multi_errors(reply.body.view()), errors);
    if (!has_failed) {
      model_ = std::move(changed);
    }
  }

  std::mt19937_64 random_;
  World world_;
  Model model_;
  std::vector<Client> clients_;
};

TEST(znode_store_model, random_commands_have_the_results_of_the_model) {
  for (std::uint64_t seed = 1; seed <= 20 && !::testing::Test::HasFatalFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomRun run(seed);
    for (int i = 0; i < 1500 && !::testing::Test::HasFatalFailure(); ++i) {
      run.step();
      if (i % 50 == 0) {
        run.compare();
      }
      if (run.below(20) == 0) {
        run.save_some();
      }
      if (run.below(100) == 0) {
        run.restart();
      } else if (run.below(200) == 0) {
        run.replace();
      }
    }
    run.compare();
  }
}

}  // namespace
}  // namespace quorate::zookeeper::tree
