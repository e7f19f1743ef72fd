quorate_library(quorate_sim PURE
  DEPS quorate_node quorate_scenarios quorate_service_kv quorate_service_register quorate_service_znode quorate_service quorate_group quorate_backup quorate_bbolt quorate_kv quorate_register quorate_znode quorate_state quorate_contract quorate_storage quorate_peer
       quorate_codec quorate_env quorate_quorum quorate_base
  TEST_DEPS quorate_protocols
  SUBFOLDERS invariants)
