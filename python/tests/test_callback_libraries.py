"""The real trainers post their evaluations."""

import importlib
import json
import os
import pickle
from pathlib import Path

import pytest
from PIL import Image

import hone
import offline  # noqa: F401
from parts import CLASSES, FIGURES, posted
from ranks import launcher

torch = pytest.importorskip("torch")


@pytest.fixture
def launch(parts, tmp_path, monkeypatch):
    """Runs a function in each rank of a job, until the processes have ended."""
    return launcher(parts, tmp_path, monkeypatch)


def steps(server, line):
    """The step and the sets of each version, all of which must be sealed. A training's version names no step."""
    sets = {}
    for version, eval_set in sorted(posted(server, line)):
        assert server.client.sealed(f"{line}@{version}")
        step = version.rpartition(".")[2]
        sets.setdefault(version, [step if step.isdecimal() else "trained"]).append(eval_set)
    return sorted(map(" ".join, sets.values()))


def epochs(server, line):
    query = f"SELECT DISTINCT epoch FROM parts.epochs WHERE model_line = '{line}' ORDER BY epoch"
    return [row["epoch"] for row in server.client.sql(query)]


def test_transformers_in_two_ranks_and_resumed(parts, launch):
    from transformers import PretrainedConfig, Trainer, TrainingArguments

    class Model(torch.nn.Linear):
        config = PretrainedConfig(id2label=dict(enumerate(CLASSES)))

        def forward(self, x, labels):
            logits = super().forward(x)
            return {"loss": torch.nn.functional.cross_entropy(logits, labels), "logits": logits}

    data = [{"x": [1.0], "labels": 0}] * 4

    def new_trainer(sets):
        arguments = TrainingArguments(
            "out", max_steps=2, eval_strategy="steps", eval_steps=1, save_steps=1, use_cpu=True, report_to="none"
        )
        arguments.save_only_model = True
        figures = {"ap": 0.6, "ap_50": 1, "ap_bolt": 0.9, "ap_hex_nut": 0.2, "ap_screw": 0.7}
        return Trainer(Model(1, 3), arguments, None, data, sets, compute_metrics=lambda _: dict(figures))

    def job():
        trainer = new_trainer({"day": data, "night": data})
        assert trainer.args.world_size == 2
        hone.add_callback(trainer, {"ap": "map"}, space="parts", model="hf")
        trainer.train()
        trainer.predict(data)
        trainer.evaluate()
        trainer.evaluate(data * 3, metric_key_prefix="train")
        trainer.evaluate(data, metric_key_prefix="field")
        trainer.evaluate(data, metric_key_prefix="eval_day")  # it is posted when the process ends

        trainer = new_trainer(data)
        hone.add_callback(trainer, {"eval_ap": "map"}, space="parts", model="hf")
        trainer.train(resume_from_checkpoint="out/checkpoint-1")
        trainer.evaluate(data * 2)

        with hone.Run(space="parts", model="hf-run@1") as run:
            hone.add_callback(trainer, {"ap": "map"}, run=run)
            trainer.evaluate()

    launch(job, ranks=2)

    later = ["2 day", "2 day field night", "2 day night"]
    assert steps(parts, "hf") == [*later, "trained day night", "trained validation"]
    assert epochs(parts, "hf") == [1, 2]
    assert steps(parts, "hf.test") == ["2 held-out", "2 train", "2 validation-of-8"]
    assert all(figures == FIGURES for figures in posted(parts, "hf").values())
    assert steps(parts, "hf-run") == ["1 validation"]


@pytest.mark.parametrize("package", ["lightning", "pytorch_lightning"])
def test_lightning_in_two_ranks_and_resumed(parts, launch, package):
    lightning = importlib.import_module(package)

    class Model(lightning.LightningModule):
        def __init__(self):
            super().__init__()
            self.weight = torch.nn.Parameter(torch.ones(()))

        def configure_optimizers(self):
            return torch.optim.SGD(self.parameters())

        def training_step(self, _batch):
            self.log_dict({f"ap_{name}": 1.0 for name in CLASSES})  # these are no evaluation
            return self.weight * 2

        def validation_step(self, _batch, _index, dataloader_idx=0):  # noqa: ARG002
            self.log_dict({"val_ap": 0.6, "val_ap_0": 0.9, "val_ap_1": 0.2, "val_ap_2": 0.7}, sync_dist=True)

        test_step = validation_step

    def new_trainer(**options):
        trainer = lightning.Trainer(accelerator="cpu", logger=False, enable_progress_bar=False, **options)
        hone.add_callback(trainer, {"ap": "map"}, space="parts", model=package, classes=CLASSES)
        trainer.callbacks = pickle.loads(pickle.dumps(trainer.callbacks))  # as ddp_spawn does
        return trainer

    def job():
        data = torch.utils.data.DataLoader(range(4), batch_size=4)
        new_trainer(max_epochs=2, devices=2, strategy="ddp_fork").fit(Model(), data, data)

        trainer = new_trainer(max_epochs=3)
        trainer.fit(Model(), data, [data, data], ckpt_path=next(Path("checkpoints").iterdir()))
        trainer.test(Model(), data, verbose=False)

    launch(job)

    # The sanity check would be step 0.
    assert steps(parts, package) == ["trained validation", "trained validation validation-1"]
    assert epochs(parts, package) == [0, 1, 2]
    assert steps(parts, package + ".test") == ["3 held-out"]
    assert all(figures == FIGURES for figures in posted(parts, package).values())


def saved(folder):
    """The figure of each set that a callback has saved, and the texts of its notes."""
    files = {file.name.removeprefix("hone-"): json.loads(file.read_text()) for file in Path(folder).glob("hone-*")}
    figures = {name.removesuffix(".json"): round(table["m"], 2) for name, table in files.items() if "m" in table}
    notes = [note for name, note in files.items() if name.endswith(".note")]
    return figures, str([(key, value) for note in notes for key, value in note.items() if value])


def check_scripts(launch, new_trainer, scripts):
    """Runs each script on a trainer with a callback, and compares the saved figures and a part of the notes."""

    def job():
        for name, (script, *_) in scripts.items():
            os.environ["HONE_RESULTS"] = name
            trainer = new_trainer()
            hone.add_callback(trainer, {"acc": "m"}, eval_sets={"night": "held-out"} if "declared" in name else {})
            script(trainer)

    launch(job)
    for name, (_, expected, said) in scripts.items():
        figures, notes = saved(name)
        assert {eval_set: figures.get(eval_set) for eval_set in expected} == expected, name
        assert said in notes if said else "warning" not in notes, name
        assert "declared" not in name or notes == "[]"


@pytest.mark.parametrize("kind", ["tables", "lists"])
def test_transformers_name_their_sets_and_the_kept_model(launch, kind):
    from datasets import Dataset
    from transformers import Trainer, TrainingArguments

    class Model(torch.nn.Linear):
        """Its figure is a set's value, plus 0.01 after the second of three steps."""

        def __init__(self):
            super().__init__(1, 1)
            self.steps = torch.nn.Buffer(torch.zeros(()))

        def forward(self, x, labels):  # noqa: ARG002
            self.steps += self.training
            return {"loss": super().forward(x).sum(), "logits": x + 0.01 * (self.steps == 2)}

    def data(value):
        rows = [{"x": [value], "labels": 0, "unused": "text"}] * 4
        return Dataset.from_list(rows) if kind == "tables" else rows

    def new_trainer():
        arguments = TrainingArguments(
            "out", max_steps=3, eval_strategy="steps", eval_steps=1, save_steps=1, use_cpu=True
        )
        vars(arguments).update(load_best_model_at_end=True, metric_for_best_model="acc", greater_is_better=True)
        return Trainer(Model(), arguments, None, train, val, compute_metrics=lambda p: {"acc": float(p[0].mean())})

    train, val, test, other = map(data, (0.9, 0.8, 0.6, 0.3))
    right = {"validation": 0.81, "held-out": 0.61}
    scripts = {
        "validation first": (lambda t: (t.train(), t.predict(val), t.predict(test)), right, "next one counts"),
        "test first": (lambda t: (t.train(), t.predict(test), t.predict(val), t.predict(train)), right, ""),
        "resumed": (lambda t: (t.train(resume_from_checkpoint="out/checkpoint-2"), t.predict(test)), right, ""),
        "training data": (lambda t: (t.evaluate(train), t.evaluate()), {"train": 0.9, "validation": 0.8}, ""),
        "test data": (lambda t: (t.evaluate(test), t.evaluate()), {"validation-of-4": 0.6, "validation": 0.8}, ""),
        "one set": (lambda t: (t.evaluate(), t.predict(val)), {"held-out": 0.8}, "'same_as', 'hone-validation.json'"),
        "two tests": (
            lambda t: (t.predict(test), t.predict(other)),
            {"held-out": None, "held-out-of-4": 0.6},
            '{"held-out-of-4": "held-out"}',
        ),
    }
    check_scripts(launch, new_trainer, scripts)


def test_lightning_names_its_sets(launch):
    import lightning

    class Model(lightning.LightningModule):
        def __init__(self):
            super().__init__()
            self.weight = torch.nn.Parameter(torch.ones(()))

        def configure_optimizers(self):
            return torch.optim.SGD(self.parameters())

        def training_step(self, _batch):
            return self.weight * 2

        def validation_step(self, batch, _index, dataloader_idx=0):  # noqa: ARG002
            self.log("acc", batch[0].mean() - (self.current_epoch / 10 if self.trainer.validating else 0))

        test_step = validation_step

    def loader(value):
        return torch.utils.data.DataLoader(torch.utils.data.TensorDataset(torch.full((4,), value)), batch_size=4)

    class Stream(torch.utils.data.IterableDataset):
        def __init__(self, value):
            self.value = value

        def __iter__(self):
            return iter([(torch.tensor(self.value),)] * 4)

    def stream(value):
        return torch.utils.data.DataLoader(Stream(value), batch_size=4)

    def fit(trainer, validation, *tests):
        trainer.fit(Model(), train, validation)
        for data in tests:
            trainer.test(Model(), data, verbose=False)

    def keep_best(trainer):
        trainer.fit_loop.max_epochs = 2
        trainer.callbacks.append(lightning.pytorch.callbacks.ModelCheckpoint("best", monitor="acc", mode="max"))
        fit(trainer, val)

    train, val, test, other = map(loader, (0.9, 0.8, 0.6, 0.3))
    right = {"validation": 0.8, "held-out": 0.6}
    scripts = {
        "a copy of the validation set": (lambda t: fit(t, val, test, loader(0.8)), right, ""),
        "list": (lambda t: fit(t, [train, val], [val, test]), right | {"train": 0.9}, "next one counts"),
        "names": (lambda t: fit(t, {"train": train, "val": val}, {"val": val, "test": test}), right, ""),
        "other names": (
            lambda t: fit(t, {"day": val, "dusk": other}, test),
            right | {"validation-1": 0.3, "dusk": 0.3},
            "",
        ),
        "two tests": (
            lambda t: fit(t, val, {"day": other, "night": test}),
            {"held-out": None, "day": 0.3, "night": 0.6},
            '{"night": "held-out"}',
        ),
        "streams": (lambda t: fit(t, val, stream(0.6), stream(0.3)), {"held-out": None}, "each of the tests"),
        "declared": (lambda t: fit(t, val, {"day": other, "night": test}), right | {"day": 0.3}, ""),
        "best": (keep_best, {"validation": 0.7}, "ckpt_path"),
    }
    options = {"accelerator": "cpu", "logger": False, "enable_progress_bar": False, "enable_checkpointing": False}
    check_scripts(launch, lambda: lightning.Trainer(max_epochs=1, **options), scripts)


def write_yolo_files(folder):
    """Two tiny models, and images. The first class has no box, and the second has a large one."""
    for number, name in enumerate(CLASSES):
        for path in (f"images/{name}.png", f"sorted/train/{name}/a.png", f"sorted/val/{name}/a.png"):
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            Image.new("RGB", (32, 32), (100 * number, 0, 0)).save(folder / path)
        (folder / "labels").mkdir(exist_ok=True)
        (folder / f"labels/{name}.txt").write_text(f"{number} 0.5 0.5 {0.9 / number**3} 0.9" if number else "")

    data = {"path": str(folder), "train": "images", "val": "images", "test": "images", "names": CLASSES}
    (folder / "data.yaml").write_text(json.dumps(data))
    for head, inputs in [("Detect", [0]), ("Classify", 0)]:
        model = {"nc": 3, "backbone": [[-1, 1, "Conv", [8, 3, 8]]], "head": [[inputs, 1, head, ["nc"]]]}
        (folder / f"{head}.yaml").write_text(json.dumps(model))


def test_ultralytics_detects_and_classifies(parts, launch, tmp_path, monkeypatch):
    write_yolo_files(tmp_path)
    monkeypatch.setenv("YOLO_CONFIG_DIR", str(tmp_path))
    monkeypatch.delenv("ULTRALYTICS_API_KEY", raising=False)
    options = {"imgsz": 32, "device": "cpu", "plots": False, "project": str(tmp_path / "runs")}

    def job():
        from ultralytics import YOLO, settings, utils  # only here, because it patches other libraries

        settings.update({name: False for name, value in settings.items() if value is True})  # telemetry and trackers
        (utils.USER_CONFIG_DIR / "Arial.ttf").touch()  # it would download this font even when offline

        model = YOLO("Detect.yaml")
        hone.add_callback(model, {"mAP50": "map"}, space="parts", model="yolo")
        model.train(data="data.yaml", epochs=2, amp=False, **options)
        model.model.model[-1].cv2[0][-1].bias.data[2::16] = 100  # boxes reach two cells to each side
        tested = model.val(split="test", conf=1e-9, **options)
        table = {f"(class) {row['Class']}": row["mAP50"] for row in tested.summary()}
        Path("table.json").write_text(json.dumps(table | {"(whole set)": tested.box.map50}))

        model = YOLO("Classify.yaml")
        with hone.Run(space="parts", model="yolo-classes@1") as run:
            hone.add_callback(model, {"top1": "map"}, run=run)
            model.train(data=str(tmp_path / "sorted"), epochs=1, amp=False, **options)
            model.val(split="test", **options)  # the folder has none

    launch(job)

    # After the last epoch, it validates the best checkpoint.
    assert steps(parts, "yolo") == ["trained validation"]
    assert epochs(parts, "yolo") == [1, 2]
    (tested,) = posted(parts, "yolo.test").values()
    assert tested == pytest.approx(json.loads(Path("table.json").read_text()), abs=1e-4)
    assert tested["(class) hex_nut"] != tested["(class) screw"]

    assert steps(parts, "yolo-classes") == ["1 validation"]
    classified = posted(parts, "yolo-classes")["1", "validation"]
    assert classified.keys() == FIGURES.keys()
    assert classified.pop("(whole set)") == round(sum(classified.values()) / 3, 4)
