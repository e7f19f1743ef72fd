"""The pictures and tables of the benchmark page."""

import unittest
from xml.etree import ElementTree

from report import Comparison, Metric, Report

RESULTS = {"job": {"job": {"libraft": [{"cpu": 5}], "quorate": [{"cpu": 1}, {"cpu": 2}, {"cpu": 9}], "quorate on the loop": [{"cpu": 3}]}}}


def picture():
    report = Report(RESULTS, "")
    report.picture("cpu", "", Comparison("job", "title", Metric("CPU", "cpu", "µs")))
    return ElementTree.fromstring(report.files["pictures/cpu.svg"])


def bars_of(svg):
    return [one for one in svg if one.get("class", "").startswith("bar")]


class PictureTest(unittest.TestCase):
    def test_our_variants_have_our_color(self):
        self.assertEqual([bar.get("class") for bar in bars_of(picture())], ["bar1", "bar0", "bar0"])

    def test_a_median_is_written_before_its_bar_and_not_at_the_end_of_its_range(self):
        svg = picture()
        [median] = (one for one in svg if one.text == "2.00 µs")
        self.assertLess(float(median.get("x")), float(bars_of(svg)[1].get("x")))


class SuitesTest(unittest.TestCase):
    def test_counts_are_not_rounded_and_a_missing_job_is_reported(self):
        report = Report({"job": {"suite": {"quorate": [{"passed": 1233}], "original": [{"passed": 1234}]}}}, "")
        lines = report.suites(("job/suite", "run"), ("other/suite", "not run")).splitlines()[2:]
        self.assertEqual(lines, ["| run | 1,234 | 1,233 |", "| not run | not measured | not measured |"])
        self.assertEqual(report.missing, {"other"})
