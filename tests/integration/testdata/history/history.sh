# What a server lives through before a release keeps its directory, so that later builds
# prove that they can read it (`just release`). Have it do here, with few samples, what the
# release can do more, and ask for that in questions.txt.
#
# There are a server, a worker, a job that trains on the campaign "first", and a command
# hone that speaks to them; $EXAMPLES are those of the repository.
set -eu

# await TEXT COMMAND: repeats the command until it answers with the text.
await() {
	text=$1
	shift
	until "$@" --output json 2>&1 | grep -q "$text"; do sleep 0.2; done
}

cat >policy.yaml <<-END
	name: eager # what fails is made soon
	strategy: hone
	minimum_rows: 40
END
cat >first.yaml <<-END
	name: first
	owner: vision
	space: shapes
	policy: eager
	generator: shapes
	seed: 7
	samples: 120
	rounds: 2
	evaluation: {target: 60, mixture: 40, probe: 20}
	learn_from: [{model_line: first}]
	gates: [format, blank]
	unit_size: 20
END
sed '/^evaluation/d; s/: first/: second/; s/samples: .*/samples: 40/; s/rounds: 2/rounds: 1/; s/model_line: second/model_line: first/' first.yaml >second.yaml
sed 's/: second/: asked/; s/^rounds: 1/rounds: 2\ndecide: propose/; s/model_line: first/model_line: other/' second.yaml >asked.yaml

hone space put "$EXAMPLES/shapes/space.yaml"
hone policy put policy.yaml
hone campaign create first.yaml
await '"state": *"done"' hone campaign show first

hone policy pin eager --where 'light=low & background=metal' --share 10% --reason "the night shift starts in May" --expires 2099-12-31
hone policy ban eager --where shape=bar --reason "the renderer is broken there"
hone policy rollback eager 2 --reason "it is mended"
sed 's/minimum_rows: 40/minimum_rows: 80/' policy.yaml >careful.yaml
hone policy put careful.yaml --canary 10% --reason "less noise"

hone make --space shapes --where 'light=low & background=metal' -n 10 --generator shapes --gates format --seed 7 --name dark-metal --yes --to made
hone dataset publish dark --from first@2 --where light=low

# A model is judged on half of an evaluation set of photos, and one photo is judged again.
mkdir photos
for n in 1 2 3 4; do
	printf '{"shape": "ring", "light": "dusk", "number": %d}' $n >photos/p$n.json
	cp photos/p$n.json photos/p$n.txt
done
hone import photos --space shapes --name real-eval
printf '{"example":"p%d","correct":false,"loss":0.%d}\n' 1 5 2 25 >half.ndjson
printf '{"example":"p1","correct":true,"loss":0.125}\n' >again.ndjson
hone outcomes push half.ndjson --space shapes --model real@1 --eval-set real-eval@1 --key half
hone outcomes push again.ndjson --space shapes --model real@1 --eval-set real-eval@1 --key again
hone model seal real@1 --rows 2

hone campaign create second.yaml
await '"state": *"done"' hone campaign show second
hone campaign extend second --samples +20 --rounds +1 --reason "a few more"
# The new round waits for first@3, so the campaign cannot end before it is paused.
hone campaign pause second --reason "the GPUs are needed elsewhere"
hone campaign gates second --gates format --reason "flat pictures are fine"
hone campaign resume second
printf '{"example":"x","object":"box-%d","scenario":{"light":"low"},"correct":false,"loss":2.5,"origin":"real","uri":"file:///x.png"}\n' 1 2 >real.ndjson
hone outcomes push real.ndjson --space shapes --model first@3 --run late
hone model seal first@3 --rows 2
await '"state": *"done"' hone campaign show second

hone campaign create asked.yaml
await '"state": *"waiting"' hone round proposals asked
hone round amend asked 1 --where 'light=dusk & background=metal' --share 10% --reason "to see it"
hone round approve asked 1 --reason "fine"
await '"manifest_sha256"' hone dataset show asked@1
hone outcomes push real.ndjson --space shapes --model other@1 --run late
hone model seal other@1 --rows 2
await '"state": *"waiting"' hone round proposals asked
hone round reject asked 2 --reason "the night shift is over"
hone campaign close asked --reason "enough"

# Sample scores tilt a round, in which real failures are replayed, too.
sed 's/: second/: tilted/; s/samples: .*/samples: 240/; s/^rounds: 1/rounds: 2\nquota_by: shape/; s/model_line: first/model_line: scorer/' second.yaml >tilted.yaml
hone campaign create tilted.yaml
await '"manifest_sha256"' hone dataset show tilted@1
await '"n": *120' hone sql "select count(*) n from shapes.samples where campaign = 'tilted'"
hone sql --output csv "select digest as sample, (light = 'day')::int as score from shapes.samples where campaign = 'tilted'" >scores.csv
hone outcomes push scores.csv --space shapes --model scorer@1 --score score
printf '{"example":"r%d","scenario":{"blur":"soft"},"correct":false}\n' 1 2 3 4 5 6 7 8 9 10 11 12 >failed.ndjson
hone outcomes push failed.ndjson --space shapes --model scorer@1
hone model seal scorer@1 --rows 12
await '"state": *"done"' hone campaign show tilted

# A gate tilts a campaign that has no training job.
sed '/^learn_from/d; /^gates/d; s/: second/: like/; s/samples: .*/samples: 240/; s/rounds: 1/rounds: 2/' second.yaml >like.yaml
printf 'gates: [{likeness: {reference: tilted}}]\ntilt_by: likeness\n' >>like.yaml
await '"manifest_sha256"' hone dataset show tilted@2
hone campaign create like.yaml
await '"manifest_sha256"' hone dataset show like@2

# A space has a factor with hard limits, and one of the camera.
echo '{name: lens, factors: [{name: grey, range: [0, 200], limits: [0, 255]}, {name: soft, camera: blur, range: [0, 2]}]}' >lens.yaml
hone space put lens.yaml

# A campaign without a last round follows observations, and adopts a space with a further factor and a retired level.
sed 's/^name: shapes/name: line/' "$EXAMPLES/shapes/space.yaml" >line.yaml
hone space put line.yaml
cat >nightly.yaml <<-END
	{name: nightly, space: line, policy: eager, generator: shapes, samples_per_round: 20, hold: {blur: none},
	weights: present, retired_samples: drop, learn_from: [{model_line: nightly}]}
END
hone campaign create nightly.yaml
await '"manifest_sha256"' hone dataset show nightly@1
printf '{"example":"%s","scenario":{"light":"%s"},"correct":false}\n' a low b fog >night.ndjson
hone outcomes push night.ndjson --space line --model nightly@1 --observed-by camera
sed 's/^factors:/&\n  - {name: lens, levels: [clean, dirty], earlier: clean}/; s/^  - name: light.*/&\n    retired: [glare]/' line.yaml |
	hone space put - --reason "another lens"
hone model seal nightly@1 --rows 2
await '"manifest_sha256"' hone dataset show nightly@2
