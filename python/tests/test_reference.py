"""docs/python-api.md matches the package."""

import reference


def test_the_reference_is_current() -> None:
    assert reference.PAGE.read_text(encoding="utf-8") == reference.page(), (
        f"docs/python-api.md is outdated. Regenerate it from the repository's root:\n    {reference.REGENERATE}"
    )
