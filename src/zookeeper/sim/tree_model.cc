#include "zookeeper/sim/tree_model.h"

#include <algorithm>
#include <utility>

#include "zookeeper/tree/acl.h"

namespace quorate::sim {
namespace model {
namespace {

using zookeeper::tree::CreateMode;
using zookeeper::tree::ErrorCode;
using zookeeper::tree::JuteReader;
using zookeeper::tree::MultiHeader;
using zookeeper::tree::Operation;
using zookeeper::tree::Permission;
using Nodes = TreeModel::Nodes;

// ---- responses as text, without the zxids and times that the model does not know

std::string error_text(ErrorCode error) { return "error " + std::to_string(std::to_underlying(error)); }

std::string stat_text(const zookeeper::tree::Stat& stat) {
  return " v" + std::to_string(stat.version) + " a" + std::to_string(stat.aversion) + " c" +
         std::to_string(stat.cversion) + " children " + std::to_string(stat.child_count) +
         (stat.ephemeral_owner != 0 ? " ephemeral" : "");
}

std::string list_text(std::vector<std::string> names) {
  std::ranges::sort(names);
  std::string text;
  for (const std::string& name : names) {
    text += name + ",";
  }
  return text;
}

std::string response_text(Operation operation, JuteReader& in) {
  std::string text;
  switch (operation) {
    case Operation::multi:
    case Operation::multi_read:
      for (MultiHeader header = MultiHeader::read(in); in.ok() && !header.is_last; header = MultiHeader::read(in)) {
        text += response_text(static_cast<Operation>(header.type), in) + ";";
      }
      return text;
    case Operation::error: return error_text(static_cast<ErrorCode>(in.int32()));
    case Operation::get_all_children_number: return std::to_string(in.int32());
    case Operation::get_acl:  // the client's entry is the first
      return in.count(1) > 0 ? std::to_string(in.int32()) : "";
    case Operation::get_children:
    case Operation::get_ephemerals: {
      std::vector<std::string> names(in.count(1));
      std::ranges::generate(names, [&] { return std::string(in.string()); });
      return list_text(std::move(names));
    }
    case Operation::create_if_not_exists: return std::string(in.string());
    case Operation::create2:
    case Operation::create_container:
    case Operation::create_ttl:
    case Operation::get_data: text = in.string(); [[fallthrough]];
    case Operation::set_data:
    case Operation::set_acl: return text + stat_text(zookeeper::tree::Stat::read(in));
    default: return text;
  }
}

// ---- the rules

std::string parent_path(const std::string& path) { return path.substr(0, path.rfind('/')); }

/// The paths of all descendants, parents first.
std::vector<std::string> descendants(const Nodes& nodes, const std::string& path) {
  std::vector<std::string> paths;
  for (auto it = nodes.lower_bound(path + "/"); it != nodes.end() && it->first.starts_with(path + "/"); ++it) {
    paths.push_back(it->first);
  }
  return paths;
}

std::vector<std::string> child_names(const Nodes& nodes, const std::string& path) {
  std::vector<std::string> names;
  for (const std::string& below : descendants(nodes, path)) {
    if (parent_path(below) == path) {
      names.push_back(below.substr(path.size() + 1));
    }
  }
  return names;
}

void count_child_change(Nodes& nodes, const std::string& child) {
  if (const auto parent = nodes.find(parent_path(child)); parent != nodes.end()) {
    ++parent->second.cversion;
  }
}

void erase_subtree(Nodes& nodes, const std::string& path) {
  std::erase_if(nodes, [&](const auto& one) { return one.first.starts_with(path + "/"); });
  if (nodes.erase(path) > 0) {
    count_child_change(nodes, path);
  }
}

/// Executes one request on a copy of one state. The result of a step is the text of its response.
struct Execution {
  Nodes nodes;
  Instant sent;
  bool skips_acl = false;
  bool allows_ttl = true;

  std::string run(const TreeModel::Request& request) {
    if (request.operation != Operation::multi && request.operation != Operation::multi_read) {
      return run(request.steps.front());
    }
    const Nodes before = nodes;
    std::string text;
    for (std::size_t i = 0; i < request.steps.size(); ++i) {
      const std::string result = run(request.steps[i]);
      if (request.operation == Operation::multi && result.starts_with("error")) {
        nodes = before;
        text.clear();
        for (std::size_t j = 0; j < request.steps.size(); ++j) {
          const ErrorCode other_error = j < i ? ErrorCode::ok : ErrorCode::runtime_inconsistency;
          text += (j == i ? result : error_text(other_error)) + ";";
        }
        break;
      }
      text += result + ";";
    }
    return text;
  }

  std::string run(const TreeModel::Step& step) {
    switch (step.operation) {
      case Operation::create2:
      case Operation::create_container:
      case Operation::create_ttl:
      case Operation::create_if_not_exists: return create(step);
      case Operation::erase:
      case Operation::try_erase:
      case Operation::erase_recursive: return erase(step);
      case Operation::get_ephemerals: {
        std::vector<std::string> paths = descendants(nodes, "");
        std::erase_if(paths, [&](const std::string& path) {
          return !path.starts_with(step.path) || nodes.at(path).mode != CreateMode::ephemeral;
        });
        return list_text(paths);
      }
      default: return nodes.contains(step.path) ? access(step, nodes.at(step.path)) : error_text(ErrorCode::no_node);
    }
  }

  std::string create(const TreeModel::Step& step) {
    const std::string parent = parent_path(step.path);
    if (step.mode == CreateMode::persistent_with_ttl && !allows_ttl) {
      return error_text(ErrorCode::unimplemented);
    }
    if (const ErrorCode error = check_parent(step.path, Permission::create); error != ErrorCode::ok) {
      return error_text(error);
    }
    const bool is_optional = step.operation == Operation::create_if_not_exists;
    if (nodes.contains(step.path)) {
      return is_optional ? step.path : error_text(ErrorCode::node_exists);
    }
    if (!parent.empty() && nodes.at(parent).mode == CreateMode::ephemeral) {
      return error_text(ErrorCode::no_children_for_ephemerals);
    }
    nodes[step.path] = {.data = step.data, .mode = step.mode, .permissions = step.permissions, .modified = sent};
    count_child_change(nodes, step.path);
    return step.path + (is_optional ? "" : stat(step.path));
  }

  std::string erase(const TreeModel::Step& step) {
    const std::vector<std::string> below = descendants(nodes, step.path);
    const auto may_erase_in = [this](const std::string& path) { return may(path, Permission::erase); };
    ErrorCode error = check_parent(step.path, Permission::erase);
    if (error == ErrorCode::ok && !nodes.contains(step.path)) {
      error = ErrorCode::no_node;
    } else if (error == ErrorCode::ok && step.operation == Operation::erase_recursive) {
      error = may_erase_in(step.path) && std::ranges::all_of(below, may_erase_in) ? error : ErrorCode::no_auth;
    } else if (error == ErrorCode::ok && step.version != -1 && step.version != nodes.at(step.path).version) {
      error = ErrorCode::bad_version;
    } else if (error == ErrorCode::ok && !below.empty()) {
      error = ErrorCode::not_empty;
    }
    if (error == ErrorCode::ok) {
      erase_subtree(nodes, step.path);
      return "";
    }
    return step.operation == Operation::erase || error == ErrorCode::no_auth ? error_text(error) : "";
  }

  /// Reads or updates an existing node. The client always has the admin permission.
  std::string access(const TreeModel::Step& step, TreeModel::Node& node) {
    const bool is_of_acl = step.operation == Operation::set_acl || step.operation == Operation::get_acl;
    if (!is_of_acl && !may(step.path, step.operation == Operation::set_data ? Permission::write : Permission::read)) {
      return error_text(ErrorCode::no_auth);
    }
    switch (step.operation) {
      case Operation::get_data: return node.data + stat(step.path);
      case Operation::get_acl: return std::to_string(node.permissions);
      case Operation::get_children: return list_text(child_names(nodes, step.path));
      case Operation::get_all_children_number: return std::to_string(descendants(nodes, step.path).size());
      default: break;
    }
    std::int32_t& version = is_of_acl ? node.aversion : node.version;
    if (step.version != -1 && step.version != version) {
      return error_text(ErrorCode::bad_version);
    }
    if (step.operation == Operation::check) {
      return "";
    }
    ++version;
    if (is_of_acl) {
      node.permissions = step.permissions;
    } else {
      node.data = step.data;
      node.modified = sent;
    }
    return stat(step.path);
  }

  [[nodiscard]] bool may(const std::string& path, Permission permission) const {
    return skips_acl || path.empty() || (nodes.at(path).permissions & std::to_underlying(permission)) != 0;
  }

  [[nodiscard]] ErrorCode check_parent(const std::string& path, Permission permission) const {
    const std::string parent = parent_path(path);
    if (!parent.empty() && !nodes.contains(parent)) {
      return ErrorCode::no_node;
    }
    return may(parent, permission) ? ErrorCode::ok : ErrorCode::no_auth;
  }

  [[nodiscard]] std::string stat(const std::string& path) const {
    const TreeModel::Node& node = nodes.at(path);
    return stat_text({.version = node.version,
                      .cversion = node.cversion,
                      .aversion = node.aversion,
                      .ephemeral_owner = node.mode == CreateMode::ephemeral ? 1 : 0,
                      .child_count = static_cast<std::int32_t>(child_names(nodes, path).size())});
  }
};

}  // namespace
}  // namespace model

void TreeModel::allow_expiry(Instant latest) {
  for (std::vector<Nodes> left(states_.begin(), states_.end()); !left.empty();) {
    const Nodes nodes = std::move(left.back());
    left.pop_back();
    for (const auto& [path, node] : nodes) {
      const bool is_due = node.mode == model::CreateMode::container
                              ? node.cversion > 0 || selected_.contains(path)
                              : node.mode == model::CreateMode::persistent_with_ttl && latest - node.modified >= kTtl;
      if (is_due && model::descendants(nodes, path).empty()) {
        selected_.insert(path);
        Nodes after = nodes;
        model::erase_subtree(after, path);
        if (states_.insert(after).second) {
          left.push_back(std::move(after));
        }
      }
    }
  }
}

std::map<std::string, std::set<TreeModel::Nodes>> TreeModel::outcomes_of(const Request& request) const {
  std::map<std::string, std::set<Nodes>> outcomes;
  for (const Nodes& nodes : states_) {
    for (int flags = 0; flags < (has_mixed_flags_ ? 4 : 1); ++flags) {
      model::Execution execution{nodes, request.sent, (flags & 1) != 0, (flags & 2) == 0};
      const std::string text = execution.run(request);
      outcomes[text].insert(std::move(execution.nodes));
    }
  }
  return outcomes;
}

std::string TreeModel::on_response(const Request& request, zookeeper::tree::ErrorCode error, ByteView body) {
  model::JuteReader in(body);
  const std::string text =
      error == model::ErrorCode::ok ? model::response_text(request.operation, in) : model::error_text(error);
  auto outcomes = outcomes_of(request);
  if (!outcomes.contains(text)) {
    return "operation " + std::to_string(std::to_underlying(request.operation)) + " on " + request.steps.front().path +
           " returned '" + text + "', but the model expects a result like '" + outcomes.begin()->first + "'";
  }
  states_ = std::move(outcomes[text]);
  return "";
}

void TreeModel::on_lost(const Request& request) {
  for (auto& outcome : outcomes_of(request)) {
    states_.merge(outcome.second);
  }
}

void TreeModel::on_session_ended() {
  for (Nodes nodes : std::exchange(states_, {})) {
    for (const std::string& path : model::descendants(nodes, "")) {
      if (nodes.at(path).mode == model::CreateMode::ephemeral) {
        model::erase_subtree(nodes, path);
      }
    }
    states_.insert(std::move(nodes));
  }
}

}  // namespace quorate::sim
