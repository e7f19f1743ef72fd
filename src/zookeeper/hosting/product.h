#pragma once
// ZooKeeper's API as a product of the server. It runs if it has a port: from --zookeeper-listen, or from a zoo.cfg.

#include <memory>

#include "server/product.h"

namespace quorate::zookeeper {

[[nodiscard]] std::unique_ptr<server::Product> make_zookeeper_product();

}  // namespace quorate::zookeeper
