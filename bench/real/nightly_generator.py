"""The generator of the nightly benchmark. It returns only a seed, because all arms share the job's renders."""

import hone


@hone.generator(version="1", outputs=["seed.txt"], deterministic=True, batch=512)
def make(drafts: list[hone.Draft]) -> list[dict[str, str]]:
    """A placeholder for each sample."""
    return [{"seed.txt": str(draft.seed)} for draft in drafts]


if __name__ == "__main__":
    hone.serve(make)
