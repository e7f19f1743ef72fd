#include "zookeeper/sim/watcher.h"

#include <algorithm>
#include <array>

#include "zookeeper/sim/requests.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/path.h"

namespace quorate::sim {

namespace {

constexpr std::array<std::string_view, 4> kPaths = {"/watched", "/watched/a", "/watched/b", "/watched/a/c"};
constexpr std::array kReads = {zookeeper::tree::Operation::exists, zookeeper::tree::Operation::get_data,
                               zookeeper::tree::Operation::get_children2};

std::string watch_body(std::string_view path, std::int32_t kind) {
  zookeeper::tree::JuteWriter out;
  out.string(path);
  out.int32(kind);
  return out.take();
}

}  // namespace

std::pair<zookeeper::tree::Operation, std::string> ZnodeWatcher::next_request(Random& random, bool only_reads) {
  Request request{.path = std::string(kPaths.at(random.between(0, kPaths.size() - 1)))};
  const std::string& path = request.path;
  std::string body;
  switch (random.between(only_reads ? 9 : 0, 15)) {
    case 0:
      request.operation = zookeeper::tree::Operation::add_watch;
      request.kind = static_cast<std::int32_t>(random.between(0, 1));
      body = watch_body(path, request.kind);
      break;
    case 1:
    case 2:
      request.operation = zookeeper::tree::Operation::remove_watches;
      request.kind = static_cast<std::int32_t>(random.between(1, 5));
      body = watch_body(path, request.kind);
      break;
    case 3:
    case 4:
      request.operation = zookeeper::tree::Operation::set_data;
      body = set_body(path, "x", -1);
      break;
    case 5:
    case 6:
      request.operation = zookeeper::tree::Operation::create;
      body = create_body(path, random.chance(1, 4) ? kEphemeral : kPersistent);
      break;
    case 7:
      request.operation = zookeeper::tree::Operation::erase;
      body = delete_body(path);
      break;
    case 8:
      request.operation = zookeeper::tree::Operation::multi;
      body = multi_body(std::array{std::pair(zookeeper::tree::Operation::erase, delete_body(path)),
                                   std::pair(zookeeper::tree::Operation::create, create_body(path, kPersistent))});
      break;
    default:
      request.operation = kReads.at(random.between(0, kReads.size() - 1));
      request.watches = random.chance(2, 3);
      body = path_body(path, request.watches);
      break;
  }
  requested_.push_back(std::move(request));
  return {requested_.back().operation, std::move(body)};
}

std::string ZnodeWatcher::on_response(const zookeeper::ZnodeResponse& response) {
  const Request request = std::move(requested_.front());
  requested_.pop_front();
  const bool is_ok = response.error == zookeeper::tree::ErrorCode::ok;
  zookeeper::tree::JuteReader in(response.body.view());
  switch (request.operation) {
    case zookeeper::tree::Operation::exists: break;
    case zookeeper::tree::Operation::get_data: static_cast<void>(in.string()); break;
    case zookeeper::tree::Operation::get_children2:
      for (std::size_t left = in.count(sizeof(std::int32_t)); left > 0; --left) {
        static_cast<void>(in.string());
      }
      break;
    case zookeeper::tree::Operation::add_watch: {
      Node& node = nodes_[request.path];
      (request.kind == 0 ? node.is_persistent : node.is_recursive) = true;
      return is_ok ? "" : "a watch on " + request.path + " was refused";
    }
    case zookeeper::tree::Operation::remove_watches: return on_removed(request, is_ok);
    default: return {};
  }
  return on_read(request, is_ok ? std::optional(zookeeper::tree::Stat::read(in)) : std::nullopt);
}

bool ZnodeWatcher::covers(std::string_view path, Part part) const {
  const auto found = nodes_.find(path);
  if (found != nodes_.end() && ((found->second.*part).has_watch || found->second.is_persistent)) {
    return true;
  }
  if (part == &Node::children) {
    return false;
  }
  for (std::string_view top = path; !top.empty(); top = zookeeper::tree::parent_of(top)) {
    if (const auto above = nodes_.find(top); above != nodes_.end() && above->second.is_recursive) {
      return true;
    }
  }
  return false;
}

std::string ZnodeWatcher::on_read(const Request& request, const std::optional<zookeeper::tree::Stat>& stat) {
  Node& node = nodes_[request.path];
  const bool is_of_children = request.operation == zookeeper::tree::Operation::get_children2;
  if (request.watches && (stat || request.operation == zookeeper::tree::Operation::exists)) {
    (is_of_children ? node.children : node.data).has_watch = true;
  }
  std::string wrong;
  const auto compare = [&](Part part, const Version& now, const std::string& name) {
    WatchedPart& one = node.*part;
    const auto text = [](const Version& version) {
      return version.zxid == 0 ? "no node"
                               : "version " + std::to_string(version.number) + " of " + std::to_string(version.zxid);
    };
    if (one.knowledge == Knowledge::exact && now != one.seen) {
      wrong =
          "it read " + text(now) + " of the " + name + " of " + request.path + ", but its events say " + text(one.seen);
    } else if (one.knowledge == Knowledge::outdated && now == one.seen && now.zxid != 0) {
      wrong = "an event told of a change of the " + name + " of " + request.path + ", but there was none since " +
              text(now);
    }
    one.seen = now;
    one.knowledge = covers(request.path, part) ? Knowledge::exact : Knowledge::nothing;
  };
  compare(&Node::data, stat ? Version{stat->mzxid, stat->version} : Version(), "data");
  compare(&Node::children, stat ? Version{stat->pzxid, stat->cversion} : Version(), "children");
  return wrong;
}

std::string ZnodeWatcher::on_removed(const Request& request, bool was_there) {
  Node& node = nodes_[request.path];
  bool had_watch = false;
  const auto remove = [&](std::int32_t kind, bool& watch) {
    constexpr std::int32_t kAny = 3;
    if (request.kind == kind || request.kind == kAny) {
      had_watch = std::exchange(watch, false) || had_watch;
    }
  };
  remove(1, node.children.has_watch);
  remove(2, node.data.has_watch);
  remove(4, node.is_persistent);
  remove(5, node.is_recursive);
  for (auto& [path, one] : nodes_) {
    for (const Part part : {&Node::data, &Node::children}) {
      if ((one.*part).knowledge == Knowledge::exact && !covers(path, part)) {
        (one.*part).knowledge = Knowledge::nothing;
      }
    }
  }
  if (had_watch == was_there) {
    return "";
  }
  return "its watch on " + request.path + (was_there ? " had ended" : " was lost");
}

std::string ZnodeWatcher::on_event(const zookeeper::ZnodeEvent& event) {
  const std::string path(event.path);
  bool has_watch = false;
  bool is_possible = true;
  if (event.zxid < 0) {
    has_watch = true;
    is_possible = on_missed(nodes_[path], event.type);
  } else {
    for (const Part part : {&Node::data, &Node::children}) {
      const zookeeper::tree::EventType of_other =
          part == &Node::data ? zookeeper::tree::EventType::children_changed : zookeeper::tree::EventType::data_changed;
      if (event.type != of_other && covers(path, part)) {
        has_watch = true;
        is_possible = on_change(path, part, event) && is_possible;
      }
    }
  }
  if (has_watch && is_possible) {
    return {};
  }
  return "event " + std::to_string(std::to_underlying(event.type)) + " of " + path + " at " +
         std::to_string(event.zxid) + (has_watch ? " does not fit what it had seen" : " came without a watch");
}

bool ZnodeWatcher::on_change(const std::string& path, Part part, const zookeeper::ZnodeEvent& event) {
  WatchedPart& one = nodes_[path].*part;
  one.has_watch = false;
  const bool is_created = event.type == zookeeper::tree::EventType::created;
  const bool is_exact = one.knowledge == Knowledge::exact;
  if (is_exact && is_created == (one.seen.zxid != 0)) {
    return false;
  }
  const bool reveals_version = is_exact || is_created || event.type == zookeeper::tree::EventType::deleted;
  if (reveals_version && covers(path, part)) {
    if (is_created) {
      one.seen = Version{event.zxid, 0};
    } else if (event.type == zookeeper::tree::EventType::deleted) {
      one.seen = Version();
    } else {
      one.seen = Version{event.zxid, one.seen.number + 1};
    }
    one.knowledge = Knowledge::exact;
  } else if (is_exact) {
    one.knowledge = Knowledge::outdated;
  }
  return true;
}

bool ZnodeWatcher::on_missed(Node& node, zookeeper::tree::EventType type) {
  const bool is_of_children = type == zookeeper::tree::EventType::children_changed ||
                              (type == zookeeper::tree::EventType::deleted && !node.data.has_watch);
  WatchedPart& part = is_of_children ? node.children : node.data;
  part.knowledge = Knowledge::outdated;
  return std::exchange(part.has_watch, false) && (type == zookeeper::tree::EventType::created) == (part.seen.zxid == 0);
}

std::string ZnodeWatcher::reconnect(std::int64_t since) {
  requested_.clear();
  zookeeper::tree::JuteWriter out;
  out.int64(since);
  const auto list = [&](const auto& belongs) {
    const auto fits = [&](const auto& one) { return belongs(one.second); };
    out.count(static_cast<std::size_t>(std::ranges::count_if(nodes_, fits)));
    for (const auto& one : nodes_) {
      if (fits(one)) {
        out.string(one.first);
      }
    }
  };
  list([](const Node& node) { return node.data.has_watch && node.data.seen.zxid != 0; });
  list([](const Node& node) { return node.data.has_watch && node.data.seen.zxid == 0; });
  list([](const Node& node) { return node.children.has_watch; });
  list([](const Node& node) { return node.is_persistent; });
  list([](const Node& node) { return node.is_recursive; });
  for (auto& [path, node] : nodes_) {
    for (const Part part : {&Node::data, &Node::children}) {
      if (!(node.*part).has_watch) {
        (node.*part).knowledge = Knowledge::nothing;
      }
    }
  }
  return out.take();
}

}  // namespace quorate::sim
