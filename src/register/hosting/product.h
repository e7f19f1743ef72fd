#pragma once
// The register of write-once keys as a product of the server. It runs on clusters without a log, with a gRPC service of
// its own, and is ready when a majority has answered once.

#include <memory>

#include "server/product.h"

namespace quorate::server {

[[nodiscard]] std::unique_ptr<Product> make_register_product();

}  // namespace quorate::server
