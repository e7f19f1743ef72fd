"""The references in docs/reference say what the program says."""

import pytest
from references import FOLDER, REFERENCES

FOR_EVERY_PROTOCOL = False


@pytest.mark.parametrize("name", REFERENCES)
def test_the_reference_is_current(name):
    assert (FOLDER / name).read_text() == REFERENCES[name](), "`./dev fix references` writes it again"
