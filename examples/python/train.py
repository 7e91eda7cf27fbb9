"""A training job that needs no real images: it posts which generated samples the model gets wrong.

    python3 examples/python/train.py parts-first

It tests each new sample before it trains on it, so evaluation needs almost no samples of its own. It may be killed at
any row and started again: versions that are sealed are left alone, and each example counts once, as it was logged last.
"""

import argparse
import math

import hone
from classifier import Model, read, train
from picture import PARTS

CHUNKS = 5  # of a round: each is tested, then trained on
TEMPER = 0.25  # the power of the importance weights: 1 would undo the boosts, 0 costs some mean accuracy


def evaluate(model: Model, samples: list[hone.Sample]) -> list[dict[str, object]]:
    """How the model does on each sample, as outcomes."""
    outcomes: list[dict[str, object]] = []
    for sample in samples:
        picture, part = read(sample)
        chances = model.chances(picture)
        outcomes.append(
            {
                "sample": sample,
                "label": PARTS[part],
                "prediction": PARTS[chances.index(max(chances))],
                "correct": chances[part] == max(chances),
                "loss": -math.log(max(chances[part], 1e-12)),
            }
        )
    return outcomes


def test_then_train(model: Model, samples: list[hone.Sample]) -> list[dict[str, object]]:
    """Trains on new samples, chunk by chunk, and returns the outcomes from before the model had seen each."""
    outcomes: list[dict[str, object]] = []
    for chunk in range(min(CHUNKS, len(samples))):
        if model.seen:  # the samples trained on so far: an untrained model is not tested
            outcomes += [{**outcome, "unseen": True} for outcome in evaluate(model, samples[chunk::CHUNKS])]
        train(model, samples[chunk::CHUNKS], temper=TEMPER)
    return outcomes


def main() -> None:
    parser = argparse.ArgumentParser(description="Trains on a campaign's rounds until it ends.")
    parser.add_argument("campaign")
    parser.add_argument("--line", default="parts-classifier", help="the model line that the campaign learns from")
    parser.add_argument("--real", metavar="DATASET", help="imported real examples, to train on as well")
    arguments = parser.parse_args()

    try:
        follow(arguments.campaign, arguments.line, arguments.real)
    except hone.HoneError as error:  # the message is enough, as for an unknown campaign or an unreachable server
        raise SystemExit(f"train.py: {error}") from None
    except KeyboardInterrupt:  # an unsealed version is trained again after a restart
        raise SystemExit(130) from None


def follow(campaign: str, line: str, real_name: str | None) -> None:
    """Trains on each round of the campaign as it is published."""
    client = hone.Client()  # connects to HONE_SERVER
    space = client.campaign(campaign)["space"].partition("@")[0]
    real = [hone.dataset(real_name, client=client)] if real_name else []
    model = Model([(*read(example), 1.0) for examples in real for example in examples])  # picture, part and weight

    previous = None
    for round in client.rounds(campaign):
        data = hone.dataset(round.dataset, client=client)  # it holds the earlier rounds, too
        unseen = test_then_train(model, list(data.since(previous)))
        previous = data

        # After a restart, the training above has rebuilt the model, but a sealed version takes no more outcomes.
        version = f"{line}@{campaign}.{round.number}"  # another campaign may train the same line
        if client.sealed(version):
            continue

        exam = []  # outcomes on the round's evaluation samples, if it has any
        if round.eval_dataset:
            exam = evaluate(model, list(hone.dataset(round.eval_dataset, client=client)))

        # Leaving the block seals the version, and the next round is decided.
        with hone.Run(space=space, model=version, trained_on=[data, *real], client=client) as run:
            run.log(unseen, eval_set=round.dataset)
            run.log(exam, eval_set=round.eval_dataset)

        correct = [bool(outcome["correct"]) for outcome in unseen + exam]
        accuracy = sum(correct) / max(1, len(correct))
        print(f"round {round.number}: {len(data)} samples, accuracy {accuracy:.3f} on {len(correct)} tests", flush=True)


if __name__ == "__main__":
    main()
