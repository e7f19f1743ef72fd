"""Tests of check_log_messages.py: each way to log a warning or an error needs a row in the table."""

import unittest

import check_log_messages


def missing(source, *messages, name="src/a.cc"):
    page = "".join(f"| `{message}` | See `the disk is full` |\n" for message in messages)
    return [line.split(": ", 1)[1].split("the message")[1].strip(": ") for line in check_log_messages.violations({name: source}, page)]


class CheckLogMessages(unittest.TestCase):
    def test_each_way_to_log_needs_a_row(self):
        for source in ('log_.warn("the disk is full", {{"why", "other words"}});',
                       'context.log.error(\n    "the disk "\n    "is full");',
                       'log.write(Level::fatal, "the disk is full");',
                       'log.write(is_bad ? Level::warn : Level::info, "the disk is full");',
                       'notify({Severity::error, "the disk is full"});',
                       'notify({.severity = node::Severity::warning,\n .message = "the disk is full"});',
                       'return {.kind = "full", .headline = where + ": the disk is full", .impact = "none"};',
                       'constexpr std::string_view kFull = "the disk is full";\nlog.warn(kFull);'):
            with self.subTest(source):
                self.assertEqual(missing(source, "another message"), ["the disk is full"])
                self.assertEqual(missing(source, "member n1: the disk is full"), [])

    def test_other_levels_and_results_need_no_row(self):
        self.assertEqual(missing('log.info("ready"); notify({Severity::info, "ready"}); print(opened.error().text, "failed");'), [])

    def test_the_fixed_parts_must_be_in_one_message(self):
        source = 'log.warn("member " + name_of(id, "unknown") + " is slow");'
        self.assertEqual(missing(source, "member n1 is slow"), [])
        self.assertEqual(missing(source, "member n1", "the disk is slow"), ["member ... is slow"])

    def test_each_branch_needs_a_row(self):
        self.assertEqual(missing('log.warn(is_here ? "no room here" : "no room there");', "no room here"), ["no room there"])

    def test_finds_the_callers_of_a_function_that_forwards_its_message(self):
        source = 'return {{Severity::warning, message}};\nreturn wait_because("cannot join", why);'
        self.assertEqual(missing(source, name="src/start_decision.cc"), ["cannot join"])

    def test_names_a_message_whose_text_is_unknown(self):
        [found] = check_log_messages.violations({"src/a.cc": "\nlog.warn(text_of(error));"}, "")
        self.assertIn("src/a.cc:2: cannot tell the text", found)


if __name__ == "__main__":
    unittest.main()
