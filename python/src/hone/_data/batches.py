"""Batches that give a few real examples a fixed share beside many generated samples."""

from __future__ import annotations

import operator
import random
from array import array
from collections.abc import Iterator, Mapping, Sized
from dataclasses import dataclass
from itertools import islice
from typing import Any

from .._utils.ranks import here, process
from ..errors import log


def mixed_batches(
    synthetic: int | Sized,
    real: int | Sized,
    batch_size: int,
    steps: int,
    *,
    real_share: float = 0.5,
    seed: int = 0,
    rank: int | None = None,
    ranks: int | None = None,
) -> _Batches:
    """Positions for ``steps`` training batches, of which real examples fill ``real_share``.

    ``synthetic`` and ``real`` are the two training sets, or their sizes. Positions refer to their concatenation, with
    the synthetic samples first. Each set is shuffled, and repeated when it is used up. If one is empty, the other fills
    the batches.

    >>> [sum(at >= 2000 for at in batch) for batch in mixed_batches(2000, 30, batch_size=64, steps=3)]
    [32, 32, 32]

    Iterating again gives new batches, so the result serves as a PyTorch batch sampler of ``steps`` batches an
    epoch. Its ``set_epoch(epoch)`` chooses the next iteration's epoch, from 0, so that a resumed job does not repeat
    earlier batches. Lightning and Accelerate call it.

    >>> batches = hone.mixed_batches(data, real_data, batch_size=64, steps=500)         # doctest: +SKIP
    >>> DataLoader(ConcatDataset([data, real_data]), batch_sampler=batches)             # doctest: +SKIP

    In a distributed job, pass the world size as ``ranks``, and the same ``seed`` everywhere. The ranks then divide each
    shuffled set among them, and each gets ``steps`` batches of ``batch_size``. ``rank`` defaults to that of
    torch.distributed or the launcher. Pass ``ranks=1`` if Accelerate divides the batches, and give Lightning
    ``use_distributed_sampler=False``.

    >>> first, second = (mixed_batches(6, 2, batch_size=4, steps=1, real_share=0.25, rank=r, ranks=2) for r in (0, 1))
    >>> sorted(at for batch in (*first, *second) for at in batch)
    [0, 1, 2, 3, 4, 5, 6, 7]
    """
    sizes = [_size("synthetic", synthetic), _size("real", real)]
    if min(sizes) < 0 or not sum(sizes):
        raise ValueError(f"there are {sizes[0]} synthetic and {sizes[1]} real examples: at least one is needed")
    if not all(hasattr(count, "__index__") and count >= 1 for count in (batch_size, steps)):
        raise ValueError(f"batch_size={batch_size} and steps={steps}: both must be whole numbers from 1")
    if not 0 <= real_share <= 1:
        raise ValueError(f"real_share={real_share}: pass a fraction from 0 to 1")

    if not all(sizes):  # the other set fills the batches
        real_share = float(sizes[1] > 0)

    # The batches are divided only on request: callers may give each rank its own seed, or let Accelerate divide them.
    if rank is None and ranks is None:
        ranks = 1
        # here() is this process's place in a distributed job: rank .number of .of ranks.
        if seed == 0 and here().number > 0:
            log.warning("every rank gets the same batches: pass ranks=%d, or ranks=1 if that is intended", here().of)

    own = process(rank, ranks)
    return _Batches(
        synthetic=sizes[0],
        real=sizes[1],
        size=batch_size,
        steps=steps,
        share=real_share,
        seed=operator.index(seed),
        rank=own.number,
        ranks=own.of,
    )


def _size(name: str, data: Any) -> int:
    """The number of examples. Rejects collections whose length is probably something else."""
    is_mask = str(getattr(data, "dtype", "")).endswith("bool")
    if is_mask or isinstance(data, (tuple, Mapping)):
        raise ValueError(f"{name} is a tuple, a mapping or a mask: pass the number of examples, or the dataset")

    shape = getattr(data, "shape", ())
    if shape:
        return int(shape[0])
    return operator.index(data) if hasattr(data, "__index__") else len(data)


@dataclass
class _Batches:
    """An iterable with a length, which PyTorch needs of a batch sampler.

    ``synthetic`` and ``real`` are the sizes of the sets, ``size`` is that of a batch, and ``share`` is its real share.
    """

    synthetic: int
    real: int
    size: int
    steps: int
    share: float
    seed: int
    rank: int
    ranks: int
    epoch: int = 0

    @property
    def sampler(self) -> _Batches:
        """Lightning and Accelerate look for ``set_epoch`` on a batch sampler's ``sampler``."""
        return self

    def set_epoch(self, epoch: int) -> None:
        """Makes the next iteration that of an epoch, counted from 0."""
        self.epoch = operator.index(epoch)

    def __len__(self) -> int:
        return self.steps

    def __iter__(self) -> Iterator[list[int]]:
        self.epoch += 1
        rng = random.Random(f"{self.seed}/{self.epoch}")
        samples = self._share_of(range(self.synthetic), rng)
        examples = self._share_of(range(self.synthetic, self.synthetic + self.real), rng)

        for step in range(self.steps):
            # Rounding the running total keeps the share exact, even with batches of one.
            real = round(self.share * self.size * (step + 1)) - round(self.share * self.size * step)
            yield [*islice(samples, self.size - real), *islice(examples, real)]

    def _share_of(self, positions: range, rng: random.Random) -> Iterator[int]:
        """This rank's share of the shuffled positions."""
        order = _shuffled(positions, rng)
        # Both sets use one generator. Each rank draws all ranks' positions, so that they all shuffle at the same step.
        # Zipping an iterator with itself groups its items: here, into one position for each rank.
        return (one_per_rank[self.rank] for one_per_rank in zip(*[order] * self.ranks))


def _shuffled(positions: range, rng: random.Random) -> Iterator[int]:
    """Repeats the positions without end, in a new order each time."""
    order = array("q", positions)
    while order:
        rng.shuffle(order)
        yield from order
