import unittest

from suites import innermost, read

# As Go prints it: a byte 0x16 before each line about a test, which may follow half a line of that test.
AFTER_A_FAILURE = """\x16=== RUN   TestKVGet
\x16=== RUN   TestKVGet/one
half a line\x16--- PASS: TestKVGet/one (1.50s)
\x16=== RUN   TestKVGet/two
    kv_test.go:70: wrong
\x16--- FAIL: TestKVGet/two (0.10s)
\x16=== RUN   TestKVGet/three
    leak.go:124: Found leaked goroutined BEFORE test appears to have leaked a Transport
\x16--- SKIP: TestKVGet/three (0.01s)
\x16=== RUN   TestKVGet/four
    kv_test.go:60: needs a failpoint
\x16--- SKIP: TestKVGet/four (0.01s)
\x16--- FAIL: TestKVGet (1.62s)
FAIL
"""
STOPPED = """\x16=== RUN   TestKVGet
\x16=== RUN   TestKVGet/one
panic: test timed out after 4m0s
"""


class Read(unittest.TestCase):
    def test_a_subtest_skipped_because_of_an_earlier_failure_is_named(self):
        outcomes, again = read(AFTER_A_FAILURE, "TestKVGet")
        self.assertEqual(outcomes, {"TestKVGet": "failed", "TestKVGet/one": "passed", "TestKVGet/two": "failed",
                                    "TestKVGet/three": "skipped", "TestKVGet/four": "skipped"})
        self.assertEqual(again, ["TestKVGet/three"])

    def test_a_process_that_ended_early_has_failed(self):
        self.assertEqual(read(STOPPED, "TestKVGet")[0], {"TestKVGet": "failed", "TestKVGet/one": "failed"})
        self.assertEqual(read("cannot start", "TestKVGet")[0], {"TestKVGet": "failed"})

    def test_a_parent_counts_only_if_it_failed_by_itself(self):
        self.assertEqual(innermost({"A": "failed", "A/one": "failed", "A/two": "passed"}), {"A/one": "failed", "A/two": "passed"})
        self.assertEqual(innermost({"A": "failed", "A/one": "passed"}), {"A": "failed", "A/one": "passed"})


if __name__ == "__main__":
    unittest.main()
