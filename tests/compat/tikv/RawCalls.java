// The raw calls of TiKV's Java client. Argument: the addresses of the nodes. Its keys begin with "java/".

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.tikv.common.TiConfiguration;
import org.tikv.common.TiSession;
import org.tikv.common.exception.RawCASConflictException;
import org.tikv.kvproto.Kvrpcpb.KvPair;
import org.tikv.raw.RawKVClient;
import org.tikv.shade.com.google.protobuf.ByteString;

public class RawCalls {
  static ByteString bytes(String text) {
    return ByteString.copyFromUtf8(text);
  }

  static void expect(String what, Object got, Object wanted) {
    if (!got.equals(wanted)) {
      throw new AssertionError(what + ": got " + got + ", wanted " + wanted);
    }
  }

  static TreeMap<ByteString, ByteString> mapOf(List<KvPair> pairs) {
    var map = new TreeMap<ByteString, ByteString>(ByteString.unsignedLexicographicalComparator());
    pairs.forEach(pair -> map.put(pair.getKey(), pair.getValue()));
    return map;
  }

  static void singleKeys(RawKVClient client) {
    ByteString key = bytes("java/one");
    expect("a missing key", client.get(key), Optional.empty());
    expect("the first putIfAbsent", client.putIfAbsent(key, bytes("a")), Optional.empty());
    expect("the second one", client.putIfAbsent(key, bytes("b")), Optional.of(bytes("a")));
    client.compareAndSet(key, Optional.of(bytes("a")), bytes("c"));
    try {
      client.compareAndSet(key, Optional.of(bytes("a")), bytes("d"));
      throw new AssertionError("a swap of another value succeeded");
    } catch (RawCASConflictException conflict) {
      expect("the value after both swaps", client.get(key), Optional.of(bytes("c")));
    }
    client.put(key, ByteString.EMPTY, 10_000);
    expect("an empty value", client.get(key), Optional.of(ByteString.EMPTY));
    expect("the TTL", client.getKeyTTL(key).get() > 9000, true);
    client.delete(key);
    expect("the TTL of a missing key", client.getKeyTTL(key), Optional.empty());
  }

  static void manyKeys(RawKVClient client) {
    var pairs = mapOf(List.of());
    for (int round = 0; round < 10; round++) {
      var more = mapOf(List.of());
      for (int i = round; i < 400; i += 10) {
        more.put(bytes(String.format("java/key/%03d", i)), bytes(("value " + i).repeat(10)));
      }
      client.batchPut(more);
      pairs.putAll(more);
      expect("a scan", mapOf(client.scanPrefix(bytes("java/key/"))), pairs);
    }
    expect("a batch get", mapOf(client.batchGet(new ArrayList<>(pairs.keySet()))), pairs);
    ByteString from = bytes("java/key/100"), to = bytes("java/key/300");
    expect("a scan with a limit", mapOf(client.scan(from, to, 150)), pairs.subMap(from, bytes("java/key/250")));
    client.deleteRange(from, to);
    pairs.subMap(from, to).clear();
    client.batchDelete(Arrays.asList(pairs.pollFirstEntry().getKey(), pairs.pollLastEntry().getKey()));
    expect("a scan after deletions", mapOf(client.scanPrefix(bytes("java/key/"))), pairs);
    client.deletePrefix(bytes("java/"));
    expect("a scan of nothing", mapOf(client.scanPrefix(bytes("java/"))), Map.of());
  }

  public static void main(String[] arguments) throws Exception {
    TiConfiguration configuration = TiConfiguration.createRawDefault(arguments[0]);
    configuration.setEnableAtomicForCAS(true);
    // The defaults are as low as 200 ms, and the machine may be busy.
    int patience = 30_000;
    configuration.setTimeout(patience).setScanTimeout(patience).setWarmUpTimeout(patience);
    configuration.setGrpcHealthCheckTimeout(patience);
    configuration.setRawKVReadTimeoutInMS(patience);
    configuration.setRawKVWriteTimeoutInMS(patience);
    configuration.setRawKVBatchReadTimeoutInMS(patience);
    configuration.setRawKVBatchWriteTimeoutInMS(patience);
    configuration.setRawKVScanTimeoutInMS(patience);
    try (TiSession session = TiSession.create(configuration); RawKVClient client = session.createRawClient()) {
      singleKeys(client);
      manyKeys(client);
    }
    System.out.println("passed");
  }
}
