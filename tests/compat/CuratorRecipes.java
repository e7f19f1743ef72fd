import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.function.BooleanSupplier;

import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;

/**
 * Curator's lock, leader latch, cache and service discovery on servers whose leaders are killed by the caller. Prints a line when all
 * of them work, and again for each byte of input. When the input ends, it prints "passed" if everything was right until then.
 *
 * The caller must wait for that line before each kill. In Curator 5.9, a protected create that loses its connection twice returns null and
 * leaks its znode, because the nested search for the znode completes the thread's shared RetryLoop.
 */
class CuratorRecipes {
    private final List<CuratorFramework> clients = new ArrayList<>();
    private final AtomicBoolean isOver = new AtomicBoolean();
    private final AtomicInteger holders = new AtomicInteger();
    private final AtomicIntegerArray turns = new AtomicIntegerArray(3); // of each client

    public static void main(String[] arguments) throws Exception {
        Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1); // the other threads may wait forever
        });
        new CuratorRecipes(arguments[0]).run();
        System.out.println("passed");
        System.exit(0);
    }

    private CuratorRecipes(String hosts) {
        for (int i = 0; i < 3; i++) {
            CuratorFramework client = CuratorFrameworkFactory.newClient(hosts, 30_000, 10_000, new RetryForever(50));
            client.start();
            clients.add(client);
        }
    }

    private void run() throws Exception {
        CuratorCache cache = CuratorCache.build(clients.get(0), "/curator/config");
        cache.start();
        ServiceDiscovery<Void> discovery = discovery(clients.get(0));
        List<ServiceDiscovery<Void>> services = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            services.add(discovery(clients.get(i)));
            services.get(i).registerService(ServiceInstance.<Void>builder().name("payment").id("instance_" + i).port(80 + i).build());
        }
        ExecutorService threads = Executors.newCachedThreadPool();
        List<Future<?>> work = new ArrayList<>();
        for (CuratorFramework client : clients) {
            work.add(threads.submit(() -> takeLock(client)));
        }
        work.add(threads.submit(this::lead));
        do {
            for (int i = 0; i < 3; i++) {
                awaitTurns(i, work);
            }
            System.out.println("all recipes work");
        } while (System.in.read() >= 0);
        isOver.set(true);
        for (Future<?> done : work) {
            done.get(120, TimeUnit.SECONDS);
        }

        for (int i = 0; i < 20; i++) {
            clients.get(1).create().orSetData().creatingParentsIfNeeded().forPath("/curator/config/" + i, ("last" + i).getBytes());
        }
        await("the cache has the last values", () -> {
            for (int i = 0; i < 20; i++) {
                int number = i;
                if (!cache.get("/curator/config/" + i).filter(node -> new String(node.getData()).equals("last" + number)).isPresent()) {
                    return false;
                }
            }
            return true;
        });
        await("three services are listed", () -> count(discovery) == 3);
        services.get(2).close();
        await("two services are listed", () -> count(discovery) == 2);
    }

    /** Waits until this client has taken the lock twice more. Throws the failure of any recipe. */
    private void awaitTurns(int client, List<Future<?>> work) throws Exception {
        int wanted = turns.get(client) + 2;
        await("the lock is taken", () -> turns.get(client) >= wanted || work.stream().anyMatch(Future::isDone));
        for (Future<?> recipe : work) {
            if (recipe.isDone()) {
                recipe.get();
            }
        }
    }

    private static ServiceDiscovery<Void> discovery(CuratorFramework client) throws Exception {
        ServiceDiscovery<Void> discovery = ServiceDiscoveryBuilder.builder(Void.class).client(client).basePath("/curator/services").build();
        discovery.start();
        return discovery;
    }

    private static int count(ServiceDiscovery<Void> discovery) {
        try {
            return discovery.queryForInstances("payment").size();
        } catch (Exception error) {
            throw new IllegalStateException(error);
        }
    }

    private Void takeLock(CuratorFramework client) throws Exception {
        InterProcessMutex lock = new InterProcessMutex(client, "/curator/lock");
        while (!isOver.get()) {
            lock.acquire();
            check(holders.incrementAndGet() == 1, "two holders of the lock");
            client.getData().forPath("/curator/lock");
            turns.incrementAndGet(clients.indexOf(client));
            holders.decrementAndGet();
            lock.release();
        }
        return null;
    }

    /** Leadership goes from client to client: each leader resigns. */
    private Void lead() throws Exception {
        for (int i = 0; !isOver.get(); i++) {
            List<LeaderLatch> latches = new ArrayList<>();
            for (CuratorFramework client : clients) {
                latches.add(new LeaderLatch(client, "/curator/leader" + i));
                latches.get(latches.size() - 1).start();
            }
            while (!latches.isEmpty()) {
                await("a leader", () -> latches.stream().anyMatch(LeaderLatch::hasLeadership));
                check(latches.stream().filter(LeaderLatch::hasLeadership).count() <= 1, "two leaders");
                LeaderLatch leader = latches.stream().filter(LeaderLatch::hasLeadership).findFirst().orElse(null);
                if (leader != null) {
                    latches.remove(leader);
                    leader.close();
                }
            }
        }
        return null;
    }

    private static void check(boolean isRight, String what) {
        if (!isRight) {
            throw new IllegalStateException(what);
        }
    }

    private static void await(String what, BooleanSupplier condition) {
        long end = System.nanoTime() + Duration.ofSeconds(120).toNanos();
        while (!condition.getAsBoolean()) {
            check(System.nanoTime() < end, "not within 120 s: " + what);
            try {
                Thread.sleep(10);
            } catch (InterruptedException error) {
                throw new IllegalStateException(error);
            }
        }
    }
}
