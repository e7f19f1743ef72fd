quorate_library(quorate_node PURE
  DEPS quorate_service quorate_group quorate_peer quorate_contract quorate_codec quorate_env quorate_quorum quorate_base
  TEST_DEPS quorate_storage)
