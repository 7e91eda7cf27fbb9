"""What the README shows is there."""

import ast
import re

import pytest

import hone
from servers import ROOT

BLOCKS = re.findall(r"```python\n(.*?)```", (ROOT / "python" / "README.md").read_text(), re.DOTALL)


def test_there_are_snippets() -> None:
    assert len(BLOCKS) == 2


@pytest.mark.parametrize("block", BLOCKS)
def test_a_snippet_uses_what_there_is(block: str) -> None:
    attributes = [node for node in ast.walk(ast.parse(block)) if isinstance(node, ast.Attribute)]
    names = [node.attr for node in attributes if ast.unparse(node.value) == "hone"]
    assert names
    for name in names:
        assert name in hone.__all__
