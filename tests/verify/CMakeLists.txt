# The steps of `./dev verify`. step.cmake explains the notation, and docs/internals/testing.md#the-rules-of-ci the rules.
cmake_minimum_required(VERSION 4.4)
project(verify LANGUAGES NONE)
enable_testing()
include(step.cmake)
include(modules.cmake)

# The parts of --all. CONTRIBUTING.md and .github/workflows/nightly.yml list them too.
set(parts system compat multipaxos zab simulator rare-bugs asan tsan lint web upgrade packages chart kubernetes conformance)

set(other_protocols multipaxos zab) # besides Raft, the default. Each is also a part
set(log_protocols raft ${other_protocols})
set(protocols ${log_protocols} paxos)

# ---- Checks of the sources, downloads and builds. No test that depends on time runs beside a compiler.

phase(builds 45)
step(setup           needed RUN install_packages)
step(format          gate RUN verify_format)
step(layers          gate RUN verify_layers)
step(tree            gate RUN verify_tree)
step(documents       gate RUN verify_documents)
step(lint/python     gate RUN lint_python)
step(lint/shell      gate RUN lint_shell)
step(lint/javascript gate RUN lint_javascript)
step(syntax/others   gate RUN verify_other_syntax)

step(fetch/peers         needed RUN provide_peers)
step(fetch/browser-tools needed RUN fetch_browser_tools)
step(fetch/chart-tools   needed NEEDS fetch/peers RUN fetch_chart_tools)
step(fetch/kubernetes    needed NEEDS fetch/chart-tools RUN provide_kubernetes)
step(fetch/newest        needed RUN fetch_newest_libraries)
step(build/go-clients    needed RUN build_go_clients)

# One build at a time, because each starts as many compilers as the machine can bear.
# The gate compiles the product twice: in build/server, and in build/asan-injected-bugs.
step(build/server             needed LOCK compiler RUN build_server ${protocols})
step(build/tests              gate   LOCK compiler NEEDS build/server RUN ninja -C build/release)
step(build/library            needed LOCK compiler NEEDS build/server RUN build_library_programs)
step(build/tarball            needed LOCK compiler NEEDS build/server RUN ./dev package tarball sbom chart)
step(build/asan-injected-bugs needed LOCK compiler RUN build_binary asan-injected-bugs)
step(build/packages           needed LOCK compiler NEEDS build/server RUN ./dev package)
step(build/injected-bugs      needed LOCK compiler RUN build_program injected-bugs quorate-sim)
step(build/models             needed LOCK compiler RUN build_models)
step(build/wasm               needed LOCK compiler RUN build_wasm)
step(build/site               web    LOCK compiler NEEDS build/wasm RUN ./dev site)
step(build/asan               needed LOCK compiler RUN build_program asan quorate-sim quorate-fuzz)
step(build/tsan               needed LOCK compiler RUN build_program tsan quorate)
step(build/asan-tests         needed LOCK compiler NEEDS build/asan RUN build_tests asan)
step(build/tsan-tests         needed LOCK compiler NEEDS build/tsan RUN build_tests tsan)
step(build/next-version       needed LOCK compiler NEEDS build/injected-bugs RUN build_binary injected-bugs)
step(build/etcd-client        needed LOCK compiler RUN python3 tests/compat/full_speed/client_programs.py go)
step(build/other-clients      needed LOCK compiler NEEDS build/go-clients RUN build_other_clients)
step(build/etcd               needed LOCK compiler RUN go build -C bench/peers -buildvcs=false -o ${root}/build/peers/ ./etcd)
step(build/newest             needed LOCK compiler NEEDS fetch/newest RUN build_newest)
step(build/last-release       needed LOCK compiler RUN build_last_release)
step(build/last-library       needed LOCK compiler NEEDS build/last-release RUN build_last_library)

# ---- Unit tests. Some use real threads and clocks.

phase(unit-tests 45)
step(unit      gate ALONE LIMIT 15 NEEDS build/tests RUN ./dev test)
step(unit-asan asan ALONE NEEDS build/asan-tests RUN ./dev test asan)
step(unit-tsan tsan ALONE NEEDS build/tsan-tests RUN ./dev test tsan)

# ---- Checks that compute or compile. Their results do not depend on time.

phase(computing 20 SLOTS 2)

# simulate(<service> <runs> <protocol>...): the gate searches from seed 1, and --all also three times as many new seeds.
function(simulate service runs)
  math(EXPR new_runs "3 * ${runs}")
  foreach(protocol IN LISTS ARGN)
    set(cluster --service ${service} --consensus ${protocol})
    step(simulator/${service}/${protocol} gate      NEEDS build/server RUN build/release/quorate sim run ${cluster} --runs ${runs})
    step(new-seeds/${service}/${protocol} simulator NEEDS build/server RUN search_new_seeds ${cluster} --runs ${new_runs})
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
step(model-checker gate      NEEDS build/server RUN build/release/quorate sim explore zab --bounds small)
step(models/small  gate      NEEDS build/models RUN build/protocol-models/release/protocol-models)
step(models/large  simulator NEEDS build/models RUN build/protocol-models/release/protocol-models --all)

set(checked asan-injected-bugs)
set(injected LONG NEEDS build/${checked} RUN with_idle_sanitizer)
step(injected-bugs/quick        gate ${injected} tests/model/sim/injected_bugs build/${checked} --only quick)
step(injected-bugs/small-bounds gate ${injected} tests/model/explore/injected_bugs build/${checked}/quorate-sim small)

set(injected NEEDS build/injected-bugs RUN)
step(injected-bugs/rare          rare-bugs ALONE LIMIT 45 ${injected} tests/model/sim/injected_bugs build/injected-bugs --only rare)
step(injected-bugs/shrinking     simulator ${injected} tests/model/sim/shrunk_runs build/injected-bugs/quorate-sim)
step(injected-bugs/model-checker simulator ${injected} tests/model/explore/injected_bugs build/injected-bugs/quorate-sim)
# The builds with injected bugs mix the newest version with a made-up next one, which adds a field and a command. No bug is active here.
step(mixed-versions simulator ${injected} build/injected-bugs/quorate-sim sim run --runs 100)

# simulate_with_asan(<flag> <value>...): a few runs for each value, with mixed versions in the gate.
function(simulate_with_asan flag)
  foreach(value IN LISTS ARGN)
    step(asan/simulator/${value} gate NEEDS build/${checked} RUN with_sanitizer ${checked} simulate_seeds 1 3 ${flag} ${value})
    step(asan-release/simulator/${value} asan NEEDS build/asan RUN with_sanitizer asan simulate_seeds 4 12 ${flag} ${value})
  endforeach()
endfunction()
simulate_with_asan(--consensus ${protocols})
simulate_with_asan(--service both ranges transactions all library)
step(fuzz-seeds asan NEEDS build/asan RUN tests/fuzz/run build/asan 0)

step(wasm             web        NEEDS build/server build/wasm RUN compare_wasm 5)
step(runner           gate       RUN run_pytest --noconftest tests/verify)
step(history-checkers gate       NEEDS build/go-clients RUN verify_history_checkers)
step(library/projects gate       NEEDS build/library RUN run_pytest -m "not long" tests/system/library/test_projects.py)
step(kubernetes-load  kubernetes LOCK compiler NEEDS build/go-clients RUN verify_kubernetes_load)
step(lint/cpp         gate       ALONE NEEDS build/server RUN lint_cpp)
step(lint/go          gate       NEEDS build/go-clients RUN lint_go)
step(syntax/cpp       gate       NEEDS build/server RUN verify_cpp_syntax)
step(syntax/modules   gate       NEEDS build/server RUN verify_module_imports)
step(clangd           lint       NEEDS build/server RUN verify_clangd)
step(clang-tidy       lint       ALONE LIMIT 45 NEEDS build/tsan-tests RUN verify_clang_tidy)

set(test_packages in_own_network run_pytest --noconftest tests/packages/test_packages.py)
step(packages/tarball  gate     NEEDS build/tarball RUN ${test_packages} -k tarball)
step(packages/packages packages LONG NEEDS build/packages RUN ${test_packages})

# ---- Checks with real processes

phase(real-processes 20 PREFIX in_own_network)
set(clients fetch/peers build/go-clients)

# The step `unit` is the README's `./dev test`.
step(readme gate   LOCK local-cluster NEEDS build/server RUN run_document README.md --without "./dev test")
step(tour   compat LONG LOCK local-cluster NEEDS build/server RUN run_document docs/start/tour.md --without "./dev build")
step(guides compat LONG LOCK local-cluster NEEDS build/server fetch/peers RUN with_peers run_guides docs)
step(upgrade/last-manual upgrade LONG LOCK local-cluster NEEDS build/server fetch/peers RUN with_peers verify_last_manual)

set(nemesis NEEDS build/server ${clients} RUN python3 tests/system/nemesis/run.py --minutes 1.2 --restores 4 --no-skips)
step(nemesis gate LONG ${nemesis})
foreach(protocol IN LISTS other_protocols)
  step(${protocol}/nemesis ${protocol} LONG ${nemesis} --consensus ${protocol})
endforeach()

set(ranges LONG NEEDS build/server build/go-clients RUN python3 tests/system/ranges/run.py --quick)
step(ranges/history gate   ${ranges} history)
step(ranges/bank    gate   ${ranges} bank)
step(ranges/growth  system ${ranges} growth)

# conda-forge's newest libraries and compiler. All other steps have Debian 12's, which are the oldest that are supported.
step(newest/main-job packages NEEDS build/newest fetch/peers RUN verify_main_job ${root}/build/newest/quorate)
step(newest/package  packages NEEDS build/packages fetch/newest fetch/peers RUN verify_package_with_newest_libcurl)

step(diagnosis system LONG NEEDS build/server RUN run_pytest tests/system/diagnosis)

# These modules need more than the others of their folders.
set(options_of_compat/tikv_oldest_client NEEDS build/other-clients)
set(options_of_web/without_server NEEDS build/wasm)
set(options_of_packages/compose NEEDS build/packages)
# This one counts allocations, which depend on the size of batches, and so on how the nodes are scheduled.
set(options_of_system/allocations ALONE)

foreach(folder system compat)
  modules_of(modules ${folder})
  foreach(module IN LISTS modules)
    set(name ${folder}/${module})
    set(file tests/${folder}/test_${module}.py)
    set(command ${options_of_${name}} NEEDS build/server ${clients} RUN with_peers run_pytest ${file})
    step(${name} ${scope_of_${name}} ${command})

    file(STRINGS ${root}/${file} ignores_protocol REGEX "^FOR_EVERY_PROTOCOL = False")
    foreach(protocol IN LISTS other_protocols)
      if(name IN_LIST with_every_protocol)
        step(${protocol}/${name} gate ${command} --consensus ${protocol})
      elseif(NOT ignores_protocol)
        step(${protocol}/${name} ${protocol} ${command} --consensus ${protocol})
      endif()
    endforeach()
  endforeach()
endforeach()

foreach(name IN LISTS with_every_protocol)
  if(NOT TEST ${name})
    message(FATAL_ERROR "modules.cmake names ${name}, which is not a step")
  endif()
endforeach()

# module_steps(<folder> <prefix> <argument>...): the step <prefix>/MODULE for each module of tests/<folder>, unless it has one above.
# The module's path follows the arguments.
function(module_steps folder prefix)
  modules_of(modules ${folder})
  foreach(module IN LISTS modules)
    if(NOT TEST ${prefix}/${module})
      step(${prefix}/${module} ${scope_of_${folder}/${module}} ${options_of_${folder}/${module}} ${ARGN} tests/${folder}/test_${module}.py)
    endif()
  endforeach()
endfunction()

module_steps(system/library library NEEDS build/library RUN run_pytest -m "not long")
module_steps(web web NEEDS build/server fetch/browser-tools RUN run_pytest)
module_steps(packages packages NEEDS build/tarball fetch/chart-tools RUN run_pytest --noconftest)

# sanitize(<name> <preset> <scope> <module>...): these modules again, with nodes of that build.
function(sanitize name preset scope)
  foreach(module IN LISTS ARGN)
    string(REPLACE / /test_ file ${module})
    step(${name}/${module} ${scope} NEEDS build/${preset} ${clients} RUN with_sanitizer ${preset} with_peers run_pytest tests/${file}.py)
  endforeach()
endfunction()
sanitize(asan ${checked} gate system/hostile_bytes system/websockets compat/python_etcd3 compat/kazoo compat/tikv_clients)
sanitize(tsan tsan       tsan system/audit system/client_threads system/websockets compat/python_etcd3 compat/kazoo compat/tikv_clients)

set(upgrade NEEDS build/server build/etcd-client)
foreach(protocol IN LISTS protocols)
  step(upgrade/last-release/${protocol} upgrade ${upgrade} build/last-release RUN upgrade_from_last_release ${protocol})
  step(upgrade/next-version/${protocol} upgrade ${upgrade} build/next-version RUN upgrade_to_next_version ${protocol})
endforeach()
set(upgrade NEEDS build/server build/last-release ${clients} RUN with_peers)
step(upgrade/stored-data  upgrade ${upgrade} upgrade_stored_data)
step(upgrade/snapshots    upgrade ${upgrade} upgrade_snapshots)
step(upgrade/held-version upgrade ${upgrade} upgrade_with_held_version)
step(upgrade/library      upgrade NEEDS build/library build/last-library RUN upgrade_library)

# ---- Checks on a real Kubernetes. Each module starts its own cluster, and mostly waits for it.

phase(kubernetes 45 PREFIX in_own_network)
set(options_of_kubernetes/availability LONG NEEDS build/go-clients)
set(options_of_kubernetes/lifecycle LONG NEEDS build/last-release)
set(options_of_kubernetes/recovery LONG)
set(options_of_kubernetes/kubeadm ALONE NEEDS build/etcd) # it has three control planes
set(options_of_kubernetes/live_migration ALONE NEEDS build/etcd build/server)
module_steps(kubernetes cluster NEEDS build/packages fetch/kubernetes RUN on_kubernetes)

# ---- Suites that load the whole machine. Each fetches and builds its programs before it starts.

phase(full-load 45)
step(conformance/etcd      conformance ALONE NEEDS build/server RUN verify_etcd_conformance)
step(conformance/zookeeper conformance ALONE NEEDS build/server RUN ./dev check conformance zookeeper --quick)
step(full-speed            conformance ALONE NEEDS build/server build/other-clients RUN ./dev check full-speed --minutes 1)
step(kubernetes            kubernetes  ALONE NEEDS build/server RUN ./dev check kubernetes --quick --peer none)

phase(end 1)
step(untouched gate RUN verify_untouched)
