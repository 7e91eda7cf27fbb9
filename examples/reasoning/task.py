"""reasoning-gym's task chain_sum, such as 512 - 377 + 140."""

from typing import Any

import reasoning_gym

from model import Entry, Write


def problems(terms: int, digits: int) -> Any:
    """Returns the dataset of one difficulty. Any seed is an index into it."""
    return reasoning_gym.create_dataset(
        "chain_sum", seed=0, min_terms=terms, max_terms=terms, min_digits=digits, max_digits=digits
    )


def solve(entry: Entry, write: Write) -> str:
    """Adds each term column by column. The model writes the column's digit, and later steps build on its mistakes."""
    words = entry["metadata"]["expression"].split()
    total = int(words[0])
    for sign, term in zip(words[1::2], words[2::2]):
        place = 1
        for digit in reversed(term):
            context = (place, total // place % 10, ord(sign), ord(digit))
            total += int(sign + digit) * place

            # Replace the column's correct digit with the one that the model writes.
            right = total // place % 10
            total += (write(context, right) - right) * place
            place *= 10
    return str(total)
