// jetcd at its highest rate: `FullSpeed ENDPOINTS SECONDS`. Prints what it counted as one line of JSON.

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.grpc.stub.StreamObserver;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;

public class FullSpeed {
  static final int THREADS = 16; // of each kind
  static final int LEASES = 200;
  static final Map<String, Long> calls = new TreeMap<>();
  static final Map<String, Long> errors = new TreeMap<>();
  static long end;

  static synchronized void count(Map<String, Long> counts, String name, long number) {
    counts.merge(name, number, Long::sum);
  }

  static ByteSequence bytes(String text) {
    return ByteSequence.from(text, StandardCharsets.UTF_8);
  }

  /** Calls one after the other until the end. */
  static Thread loop(String kind, Supplier<CompletableFuture<?>> call) {
    Thread thread = new Thread(() -> {
      long done = 0;
      for (; System.nanoTime() < end; ++done) {
        try {
          call.get().get();
        } catch (Exception error) {
          count(errors, kind + ": " + error, 1);
        }
      }
      count(calls, kind, done);
    });
    thread.start();
    return thread;
  }

  static class Renewals implements StreamObserver<LeaseKeepAliveResponse> {
    @Override
    public void onNext(LeaseKeepAliveResponse answer) {
      count(calls, "renewal", 1);
    }

    @Override
    public void onError(Throwable error) {
      count(errors, "renewal: " + error, 1);
    }

    @Override
    public void onCompleted() {}
  }

  static String json(Map<String, Long> counts) {
    return counts.entrySet().stream()
        .map(each -> '"' + each.getKey().replaceAll("[\"\\\\\\p{Cntrl}]", " ") + "\": " + each.getValue())
        .collect(Collectors.joining(", ", "{", "}"));
  }

  public static void main(String[] arguments) throws Exception {
    String[] endpoints = arguments[0].split(",");
    for (int i = 0; i < endpoints.length; ++i) {
      endpoints[i] = "http://" + endpoints[i];
    }
    Client client = Client.builder().endpoints(endpoints).build();
    client.getKVClient().get(bytes("java/")).get(); // loading the classes takes seconds on a busy machine
    end = System.nanoTime() + Long.parseLong(arguments[1]) * 1_000_000_000L;
    WatchOption prefix = WatchOption.builder().isPrefix(true).build();
    Watch.Watcher watcher = client.getWatchClient().watch(bytes("java/"), prefix,
        Watch.listener(answer -> count(calls, "event", answer.getEvents().size()),
            error -> count(errors, "watch: " + error, 1)));
    for (int i = 0; i < LEASES; ++i) {
      client.getLeaseClient().grant(60).whenComplete((lease, error) -> {
        if (error != null) {
          count(errors, "grant: " + error, 1);
        } else {
          client.getLeaseClient().keepAlive(lease.getID(), new Renewals());
        }
      });
    }
    List<Thread> loops = new ArrayList<>();
    for (int i = 0; i < THREADS; ++i) {
      ByteSequence key = bytes("java/" + i);
      ByteSequence value = bytes("value");
      loops.add(loop("get", () -> client.getKVClient().get(key)));
      loops.add(loop("put", () -> client.getKVClient().put(key, value)));
      loops.add(loop("txn", () -> client.getKVClient().txn()
          .If(new Cmp(key, Cmp.Op.GREATER, CmpTarget.version(-1)))
          .Then(Op.put(key, value, PutOption.DEFAULT), Op.get(key, GetOption.DEFAULT)).commit()));
    }
    for (Thread each : loops) {
      each.join();
    }
    synchronized (FullSpeed.class) {
      System.out.println("{\"calls\": " + json(calls) + ", \"errors\": " + json(errors) + "}");
      System.out.flush();
    }
    Runtime.getRuntime().halt(0); // closing would report the end of the streams as errors
  }
}
