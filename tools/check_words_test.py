"""The check of words finds what it is for, and leaves plain English alone."""

import unittest

from check_words import check_text


class CheckWords(unittest.TestCase):
    def test_names_of_our_own_are_found(self):
        for name, line in [
            ("src/group/x.h", "  Position last;"),
            ("src/service/x.cc", "Courier courier_;"),
            ("docs/x.md", "the Mender brings payloads back"),
            ("src/net/peer/x.cc", 'log("met lives");'),
            ("README.md", "a message of an earlier life"),
            ("src/simulator/sim/x.h", "in the same turn"),
            ("src/group/x.h", "void end_turn();"),
            ("docs/x.md", "the Position of an entry"),
            ("tests/system/x.py", "QUORATE_PLANT"),
            ("src/simulator/sim/x.h", "enum class Betrayal {"),
        ]:
            with self.subTest(line):
                self.assertEqual(len(check_text(name, line)), 1, check_text(name, line))

    def test_a_sentence_names_its_subject(self):
        for name, line in [
            ("src/group/x.h", "/// What a node stores of the group."),
            ("src/group/x.h", "  // 1. Those of env/files.h."),
            ("src/group/x.cc", "// The client has gone. What was proposed may still happen."),
            ("tests/system/x.py", '    """What the server says."""'),
            ("apps/simulator/page/x.css", "/* What both pages have in common */"),
            ("docs/x.md", "Whoever has the address sees the page."),
        ]:
            with self.subTest(line):
                self.assertEqual(len(check_text(name, line)), 1, check_text(name, line))

    def test_plain_english_is_left_alone(self):
        for name, line in [
            ("src/simulator/sim/x.h", "bool has_returned_ = false;"),
            ("docs/x.md", "it returns; history; a place in the file"),
            ("src/env/posix/x.cc", "std::size_t position = 0;"),
            ("docs/x.md", "## What clients notice"),
            ("docs/x.md", "| What does this flag do? | see there |"),
            ("src/group/x.h", "// What if the leader hangs? Then the others elect a new one."),
            ("src/group/x.h", "/// The node says what it needs, and who leads."),
            ("src/group/x.cc", 'say("Those who follow");'),
            ("src/group/host/host.h", 'std::string known_incarnations_file = "met_lives";'),
        ]:
            with self.subTest(line):
                self.assertEqual(check_text(name, line), [])


if __name__ == "__main__":
    unittest.main()
