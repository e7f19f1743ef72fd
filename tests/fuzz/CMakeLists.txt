# One line each; built with -DQUORATE_FUZZ=ON by clang, run by `./dev check fuzz`.
quorate_fuzzer(peer_frame_fuzz peer_frame_fuzz.cc DEPS quorate_net_peer)
quorate_fuzzer(log_segment_fuzz log_segment_fuzz.cc DEPS quorate_wal)
quorate_fuzzer(rpc_fuzz rpc_fuzz.cc DEPS quorate_net_rpc)
quorate_fuzzer(websocket_fuzz websocket_fuzz.cc DEPS quorate_net_rpc)
quorate_fuzzer(etcd_api_fuzz etcd_api_fuzz.cc DEPS quorate_etcd_api)
quorate_fuzzer(etcd_request_fuzz etcd_request_fuzz.cc DEPS quorate_etcd_wire quorate_proto)
quorate_fuzzer(jute_fuzz jute_fuzz.cc DEPS quorate_codec)
quorate_fuzzer(zookeeper_fuzz zookeeper_fuzz.cc DEPS quorate_zookeeper_api)
