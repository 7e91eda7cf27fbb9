package ingest

import (
	"math"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/statistics"
)

// This file handles scores: rows that say how useful a training sample is for a model version. A score is stored as a
// loop.Outcome with Scored set.

// ScoresPath is where sample scores are posted.
const ScoresPath = "/v1/scores"

const scoreColumn = "score"

// The indexes of the required columns of scores.
var (
	scoreSampleIndex = columnIndex(loop.ScoreColumns, sampleColumn)
	scoreIndex       = columnIndex(loop.ScoreColumns, scoreColumn)
)

// registerScores adds POST /v1/scores.
func (in *Ingest) registerScores(server huma.API) {
	row := rowSchema[api.ScoreRow](server, loop.ScoreColumns)
	const digest = "sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"
	in.addRoute(server, &huma.Operation{
		OperationID: "post-scores",
		Path:        ScoresPath,
		Summary:     "Post sample scores",
		Description: "Stores how useful each training sample is for a model version, and responds when the rows are durable. " +
			"Once the version is sealed, campaigns that learn from its line tilt their next round towards samples that scored high. " +
			"Scores are posted, retried and sealed like outcomes: a post counts whole or not at all, and of a sample that is scored again the last post counts. " +
			"Several rows of one sample within a post each get their mean, with a warning. " +
			"Scores of unknown and evaluation samples are rejected; those of withdrawn samples are stored and ignored.",
		Tags: []string{"Outcomes"},
		Parameters: []*huma.Param{
			parameter("space", "The space of the samples", "shapes", true),
			parameter("model", "The model version, LINE@VERSION", "detector@7", true),
			parameter("run",
				"The training job. With it, and without a key, an equal body is a duplicate", "job-5512", false),
			keyParameter("space, model and run"),
		},
		RequestBody: in.requestBody(row, `{"sample":"`+digest+`","score":0.83}`, "sample,score\n"+digest+",0.83\n"),
	}, in.handleScores)
}

// handleScores handles a post of sample scores.
func (in *Ingest) handleScores(c huma.Context) (*api.Posted, error) {
	post, problem := readPost(c, "space", "model", "run")
	if problem != nil {
		return nil, problem
	}
	return in.processPost(c, post, func(space *loop.Space) (*builder, *api.Problem) {
		return newScoreBuilder(space, &validationErrors{limit: in.MaxErrors}, in.MaxRows), nil
	})
}

// newScoreBuilder makes a builder whose rows name no factor, so a factor or metric that is
// called score does not hide the column.
func newScoreBuilder(space *loop.Space, errs *validationErrors, maxRows int) *builder {
	b := newBuilderOf(loop.ScoreColumns, space, nil, errs, maxRows)
	b.isScores = true
	b.fields[scoreColumn] = scoreIndex
	clear(b.factors)
	delete(b.fields, scenarioColumn)
	return b
}

// endScore checks the draft of a score.
func (b *builder) endScore() {
	d := &b.draft
	b.copyNonNumeric()
	b.checkTexts()

	if sample := d.raw[scoreSampleIndex].Text; sample == "" {
		b.addError(sampleColumn, nil, "missing (the digest of a training sample)")
	} else if d.out.Sample.IsZero() {
		b.addError(sampleColumn, sample, "%s is not a digest (sha256: and 64 lower-case hex digits)", quote(sample))
	}

	score := d.raw[scoreIndex]
	if !d.invalid && (!score.Known || !statistics.Finite(score.Number)) {
		b.addError(scoreColumn, nil,
			"missing, NaN or infinite (a score is a finite number; leave out samples that have none)")
	}
	d.out.Score = score.Number
	d.out.Scored = true
	b.appendRow()
}

// applyScoredSample gives a score the scenario of its sample.
func (b *builder) applyScoredSample(out *loop.Outcome, r *loop.Resolved) {
	if r.Domain != sample.Train {
		b.addError(sampleColumn, out.Sample.String(),
			"this is an evaluation sample (only training samples have scores; post outcomes for it)")
		return
	}
	example := out.Example // keep the posted name, from which averageScores reads the sample's place
	group := out.Group
	b.applySample(out, r)
	out.Example = example
	if r.Block != "" { // scores have no groups
		out.Group = group
	}
}

// averageScores gives the rows that share a digest the mean of their scores, since a decision reads one score for each
// digest. For a warning, it counts in b.averaged the samples whose rows differed, except where the rows may be of
// distinct samples with equal bytes.
func (b *builder) averageScores(byDigest map[loop.Digest]loop.Resolved) {
	if len(b.digests) == len(b.outcomes) { // no digest occurs twice
		return
	}

	rows := make(map[loop.Digest][]*loop.Outcome, len(b.digests))
	for i := range b.outcomes {
		out := &b.outcomes[i]
		rows[out.Sample] = append(rows[out.Sample], out)
	}

	for digest, duplicates := range rows {
		if !slices.ContainsFunc(duplicates, func(o *loop.Outcome) bool { return o.Score != duplicates[0].Score }) {
			continue
		}

		mean := 0.0
		places := map[loop.Place]bool{}
		for _, o := range duplicates {
			mean += o.Score / float64(len(duplicates))
			if place, ok := loop.ParsePlace(o.Example); ok {
				places[place] = true
			}
		}

		for _, o := range duplicates {
			o.Score = max(-math.MaxFloat64, min(mean, math.MaxFloat64)) // rounding may overflow
		}

		// The rows are of distinct samples if each names its own place (round, component and index), or if none does
		// and the digest is ambiguous: several samples have it.
		distinct := len(places) == len(duplicates) || (len(places) == 0 && byDigest[digest].Ambiguous)
		if !distinct {
			b.averaged++
		}
	}
}
