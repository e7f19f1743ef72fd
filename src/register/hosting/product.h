#pragma once
// The register of write-once keys as a product of the server. It runs on clusters without a log, with a gRPC service of
// its own, and is ready when a majority has answered once.

#include <memory>

#include "server/product.h"

namespace quorate::write_once {

[[nodiscard]] std::unique_ptr<server::Product> make_register_product();

}  // namespace quorate::write_once
