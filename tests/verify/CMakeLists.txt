# The steps of `./dev verify`. step.cmake explains the notation, and docs/internals/testing.md#the-rules-of-ci the rules.
cmake_minimum_required(VERSION 4.4)
project(verify LANGUAGES NONE)
enable_testing()
include(step.cmake)

set(other_protocols multipaxos zab) # besides Raft, the default
set(log_protocols raft ${other_protocols})
set(protocols ${log_protocols} paxos)

# The gate runs these modules with the other protocols too. --all runs every module that depends on the protocol.
set(short_list system/kill system/leader_leaves system/pause system/power_loss compat/etcdctl compat/kazoo)
# Only --all runs these modules, so that the gate ends in time with an empty compiler cache.
set(slow_modules
  system/dev system/saved_index
  compat/follow_etcd compat/import_etcd compat/import_zookeeper compat/tikv_oldest_client compat/zookeeper_config
  compat/zookeeper_replacement compat/going_back_to_zookeeper
  packages/compose
  web/accessibility web/learn web/operate web/play web/tasks web/without_server)

# ---- Checks of the sources, downloads and builds. No test that depends on time runs beside a compiler.

phase(45)
step(setup     gate RUN install_packages)
step(format    gate RUN verify_format)
step(layers    gate RUN verify_layers)
step(tree      gate RUN verify_tree)
step(documents gate RUN verify_documents)
step(lint/python gate RUN lint_python)
step(lint/shell  gate RUN lint_shell)
step(lint/javascript gate RUN lint_javascript)

step(fetch/peers         gate RUN provide_peers)
step(fetch/browser-tools all  RUN fetch_browser_tools)
step(fetch/chart-tools   gate NEEDS fetch/peers RUN fetch_chart_tools)
step(fetch/kubernetes    all  NEEDS fetch/chart-tools RUN provide_kubernetes)
step(fetch/newest        all  RUN fetch_newest_libraries)
step(build/go-clients    gate RUN build_go_clients)

# One build at a time, because each starts as many compilers as the machine can bear.
step(build/server        gate LOCK compiler RUN build_server ${protocols})
step(build/tests         gate LOCK compiler NEEDS build/server RUN ninja -C build/release)
step(build/library       gate LOCK compiler NEEDS build/server RUN build_library_programs)
step(build/packages      gate LOCK compiler NEEDS build/server RUN ./dev package)
step(build/injected-bugs gate LOCK compiler RUN build_program injected-bugs quorate-sim)
step(build/asan-debug    gate LOCK compiler RUN build_binary asan-debug)
step(build/models        gate LOCK compiler RUN build_models)
step(build/wasm          all  LOCK compiler RUN build_wasm)
step(build/site          all  LOCK compiler NEEDS build/wasm RUN ./dev site)
step(build/asan          all  LOCK compiler RUN build_program asan quorate-sim quorate-fuzz)
step(build/tsan          all  LOCK compiler RUN build_program tsan quorate)
step(build/asan-tests    all  LOCK compiler NEEDS build/asan RUN build_tests asan)
step(build/tsan-tests    all  LOCK compiler NEEDS build/tsan RUN build_tests tsan)
step(build/next-version  all  LOCK compiler NEEDS build/injected-bugs RUN build_binary injected-bugs)
step(build/etcd-client   all  LOCK compiler RUN python3 tests/compat/full_speed/client_programs.py go)
step(build/other-clients all  LOCK compiler NEEDS build/go-clients RUN build_other_clients)
step(build/etcd          all  LOCK compiler RUN go build -C bench/peers -buildvcs=false -o ${root}/build/peers/ ./etcd)
step(build/newest        all  LOCK compiler NEEDS fetch/newest RUN build_newest)
step(build/last-release  all  LOCK compiler RUN build_last_release)
step(build/last-library  all  LOCK compiler NEEDS build/last-release RUN build_last_library)

# ---- Unit tests. Some use real threads and clocks.

phase(45)
step(unit      gate ALONE LIMIT 15 NEEDS build/tests RUN ./dev test)
step(unit-asan all  ALONE NEEDS build/asan-tests RUN ./dev test asan)
step(unit-tsan all  ALONE NEEDS build/tsan-tests RUN ./dev test tsan)

# ---- Checks that compute or compile. Their results do not depend on time.

phase(20 SLOTS 2)

# simulate(<service> <runs> <protocol>...): the gate searches from seed 1, and --all also three times as many new seeds.
function(simulate service runs)
  math(EXPR new_runs "3 * ${runs}")
  foreach(protocol IN LISTS ARGN)
    set(cluster --service ${service} --consensus ${protocol})
    step(simulator/${service}/${protocol} gate NEEDS build/server RUN build/release/quorate sim run ${cluster} --runs ${runs})
    step(new-seeds/${service}/${protocol} all  NEEDS build/server RUN search_new_seeds ${cluster} --runs ${new_runs})
  endforeach()
endfunction()
simulate(etcd         100 ${protocols}) # with Basic Paxos this is the register
simulate(zookeeper    100 zab) # `both` has the tree with the other protocols
simulate(both          40 ${log_protocols})
simulate(helm          40 ${log_protocols})
simulate(follow        60 ${log_protocols})
simulate(ranges       200 raft)
simulate(transactions 100 raft)
simulate(all           40 raft)
simulate(library      100 ${log_protocols})
step(model-checker gate NEEDS build/server RUN build/release/quorate sim explore zab --bounds small)
step(models/small  gate NEEDS build/models RUN build/protocol-models/release/protocol-models)
step(models/large  all  NEEDS build/models RUN build/protocol-models/release/protocol-models --all)

set(injected NEEDS build/injected-bugs RUN)
# This build mixes the newest version with a made-up next one, which adds a field and a command. No bug is active here.
step(simulator/mixed-versions    gate ${injected} build/injected-bugs/quorate-sim sim run --runs 100)
step(injected-bugs/quick         gate LONG ${injected} tests/model/sim/injected_bugs build/injected-bugs --only quick)
step(injected-bugs/rare          all  ALONE LIMIT 45 ${injected} tests/model/sim/injected_bugs build/injected-bugs --only rare)
step(injected-bugs/shrinking     gate ${injected} tests/model/sim/shrunk_runs build/injected-bugs/quorate-sim)
step(injected-bugs/model-checker gate ${injected} tests/model/explore/injected_bugs build/injected-bugs/quorate-sim)

# simulate_with_asan(<flag> <value>...): one run for each value in the gate, and more with the faster build of --all.
function(simulate_with_asan flag)
  foreach(value IN LISTS ARGN)
    step(asan/simulator/${value} gate NEEDS build/asan-debug RUN with_sanitizer asan-debug simulate_seeds 1 1 ${flag} ${value})
    step(asan-optimised/simulator/${value} all NEEDS build/asan RUN with_sanitizer asan simulate_seeds 2 10 ${flag} ${value})
  endforeach()
endfunction()
simulate_with_asan(--consensus ${protocols})
simulate_with_asan(--service both ranges transactions all library)
step(asan-optimised/fuzz-seeds all NEEDS build/asan RUN tests/fuzz/run build/asan 0)

step(wasm              all  NEEDS build/server build/wasm RUN compare_wasm 5)
step(runner            gate RUN run_pytest --noconftest tests/verify)
step(history-checkers  gate NEEDS build/go-clients RUN verify_history_checkers)
step(library/projects  gate NEEDS build/library RUN run_pytest -m "not long" tests/system/library/test_projects.py)
step(packages/packages gate LONG NEEDS build/packages RUN in_own_network run_pytest --noconftest tests/packages/test_packages.py)
step(kubernetes-load   all  LOCK compiler NEEDS build/go-clients RUN verify_kubernetes_load)
step(lint/cpp          gate ALONE NEEDS build/server RUN lint_cpp)
step(lint/go           gate NEEDS build/go-clients RUN lint_go)
step(clangd            all  NEEDS build/server RUN verify_clangd)
step(clang-tidy        all  ALONE LIMIT 45 NEEDS build/tsan-tests RUN verify_clang_tidy)

# ---- Checks with real processes

phase(20 PREFIX in_own_network)
set(clients fetch/peers build/go-clients)

# The step `unit` is the README's `./dev test`.
step(readme gate LONG LOCK local-cluster NEEDS build/server RUN run_document README.md --without "./dev test")
step(tour   gate LONG LOCK local-cluster NEEDS build/server RUN run_document docs/start/tour.md --without "./dev build")
step(guides gate LONG LOCK local-cluster NEEDS build/server fetch/peers RUN with_peers verify_guides)
step(upgrade/last-manual all LONG LOCK local-cluster NEEDS build/server fetch/peers RUN with_peers verify_last_manual)

set(nemesis NEEDS build/server ${clients} RUN python3 tests/system/nemesis/run.py --minutes 1.2 --restores 4 --no-skips)
step(nemesis gate LONG ${nemesis})
foreach(protocol IN LISTS other_protocols)
  step(${protocol}/nemesis all LONG ${nemesis} --consensus ${protocol})
endforeach()

# conda-forge's newest libraries and compiler. All other steps have Debian 12's, which are the oldest that are supported.
step(newest/main-job all NEEDS build/newest fetch/peers RUN verify_main_job ${root}/build/newest/quorate)
step(newest/package  all NEEDS build/packages fetch/newest fetch/peers RUN verify_package_with_newest_libcurl)

step(diagnosis all LONG NEEDS build/server RUN run_pytest tests/system/diagnosis)

foreach(part history growth bank)
  step(ranges/${part} gate LONG NEEDS build/server build/go-clients RUN python3 tests/system/ranges/run.py --quick ${part})
endforeach()

# These modules need more than the others of their folders.
set(needs_of_compat/tikv_oldest_client build/other-clients)
set(needs_of_web/without_server build/wasm)
# This one counts allocations, which depend on the size of batches, and so on how the nodes are scheduled.
set(options_of_system/allocations ALONE)

# module_step(<name> <argument>...): a step for a pytest module, unless it has one above.
function(module_step name)
  if(TEST ${name})
    return()
  elseif(name IN_LIST slow_modules)
    step(${name} all LONG NEEDS ${needs_of_${name}} ${ARGN})
  else()
    step(${name} gate NEEDS ${needs_of_${name}} ${ARGN})
  endif()
endfunction()

foreach(folder system compat)
  modules_of(modules ${folder})
  foreach(module IN LISTS modules)
    set(name ${folder}/${module})
    set(file tests/${folder}/test_${module}.py)
    set(command ${options_of_${name}} NEEDS build/server ${clients} RUN with_peers run_pytest ${file})
    module_step(${name} ${command})

    file(STRINGS ${root}/${file} ignores_protocol REGEX "^FOR_EVERY_PROTOCOL = False")
    foreach(protocol IN LISTS other_protocols)
      if(name IN_LIST short_list)
        step(${protocol}/${name} gate ${command} --consensus ${protocol})
      elseif(NOT ignores_protocol)
        step(${protocol}/${name} all ${command} --consensus ${protocol})
      endif()
    endforeach()
  endforeach()
endforeach()

modules_of(modules system/library)
foreach(module IN LISTS modules)
  module_step(library/${module} NEEDS build/library RUN run_pytest -m "not long" tests/system/library/test_${module}.py)
endforeach()

modules_of(modules web)
foreach(module IN LISTS modules)
  module_step(web/${module} NEEDS build/server fetch/browser-tools RUN run_pytest tests/web/test_${module}.py)
endforeach()

set(systemd NEEDS build/packages RUN run_pytest --noconftest tests/packages/test_systemd.py -k)
step(packages/systemd         gate ${systemd} "not outside_its_loop")
step(packages/systemd-removal all  ${systemd} outside_its_loop) # the members take long to remove one of them

modules_of(modules packages)
foreach(module IN LISTS modules)
  module_step(packages/${module} NEEDS build/packages fetch/chart-tools RUN run_pytest --noconftest tests/packages/test_${module}.py)
endforeach()

# sanitize(<name> <preset> gate|all <module>...): these modules again, with nodes of that build.
function(sanitize name preset scope)
  foreach(module IN LISTS ARGN)
    string(REPLACE / /test_ file ${module})
    step(${name}/${module} ${scope} NEEDS build/${preset} ${clients} RUN with_sanitizer ${preset} with_peers run_pytest tests/${file}.py)
  endforeach()
endfunction()
sanitize(asan asan-debug gate system/hostile_bytes  system/websockets compat/python_etcd3 compat/kazoo compat/tikv_clients)
sanitize(tsan tsan       all  system/audit system/client_threads system/websockets compat/python_etcd3 compat/kazoo compat/tikv_clients)

foreach(protocol IN LISTS protocols)
  step(upgrade/last-release/${protocol} all NEEDS build/server build/etcd-client build/last-release RUN upgrade_from_last_release ${protocol})
  step(upgrade/next-version/${protocol} all NEEDS build/server build/etcd-client build/next-version RUN upgrade_to_next_version ${protocol})
endforeach()
step(upgrade/stored-data all NEEDS build/server build/last-release ${clients} RUN with_peers upgrade_stored_data)
step(upgrade/snapshots all NEEDS build/server build/last-release ${clients} RUN with_peers upgrade_snapshots)
step(upgrade/library all NEEDS build/library build/last-library RUN upgrade_library)
step(upgrade/held-version all NEEDS build/server build/last-release ${clients} RUN with_peers upgrade_with_held_version)

require_steps(${short_list} ${slow_modules})

# ---- Checks on a real Kubernetes. Each module starts its own cluster, and mostly waits for it.

phase(45 PREFIX in_own_network)
set(options_of_availability LONG NEEDS build/go-clients)
set(options_of_lifecycle LONG NEEDS build/last-release)
set(options_of_recovery LONG)
set(options_of_kubeadm ALONE NEEDS build/etcd) # it has three control planes
set(options_of_live_migration ALONE NEEDS build/etcd build/server)
modules_of(modules kubernetes)
foreach(module IN LISTS modules)
  step(cluster/${module} all ${options_of_${module}} NEEDS build/packages fetch/kubernetes RUN on_kubernetes tests/kubernetes/test_${module}.py)
endforeach()

# ---- Suites that load the whole machine. Each fetches and builds its programs before it starts.

phase(45)
step(conformance/etcd      all ALONE NEEDS build/server RUN verify_etcd_conformance)
step(conformance/zookeeper all ALONE NEEDS build/server RUN ./dev check conformance zookeeper --quick)
step(full-speed            all ALONE NEEDS build/server build/other-clients RUN ./dev check full-speed --minutes 1)
step(kubernetes            all ALONE NEEDS build/server RUN ./dev check kubernetes --quick --peer none)

phase(1)
step(untouched gate RUN verify_untouched)
