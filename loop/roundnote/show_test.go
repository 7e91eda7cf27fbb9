package roundnote

import (
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
)

func TestNotesAreShownAlikeWithAndWithoutStoredCodes(t *testing.T) {
	const advice = " To boost failing slices as well, post 2000 or more with factors."
	for name, c := range map[string]struct {
		note    Note
		context Context
		want    []string
	}{
		"most notes are shown as stored": {
			note: LevelsHeld.With("light=low"),
			want: []string{"The campaign holds light=low in all training samples."},
		},
		"few outcomes are a fault without a tilt": {
			note: TooFewRowsForDeployment.With(50, 2000),
			want: []string{"The newest model has 50 rows of evidence, fewer than the policy's minimum of 2000: " +
				"the round moves towards the base."},
		},
		"few outcomes suffice with a tilt": {
			note:    TooFewRowsButTilted.With(50, 2000),
			context: Context{Tilted: true},
			want: []string{
				"Sample scores steer this round, and need no more outcomes than the 50 of the newest model." + advice,
			},
		},
		"few outcomes of one objective suffice with a tilt": {
			note:    TooFewRowsOfObjective.With("net on field", 7, 2000),
			context: Context{Tilted: true},
			want: []string{
				"Sample scores steer this round, and need no more outcomes than the 7 of net on field." + advice,
			},
		},
		"the note on missing values is reworded": {
			note: MissingValuesDiffer.With("light", "67%", "", "21% fail", "39% fail", "light"),
			want: []string{"light has a value in 67% of the rows. Of those rows 21% fail, and of the rest 39% fail, " +
				"so findings about light do not apply to the rest."},
		},
		"a campaign without a control is advised to use one": {
			note: ScoresUnverified.With(),
			want: []string{"The campaign learns from no outcomes on real examples, so its rounds cannot detect " +
				"scores that harm the model; held-out outcomes never affect a round. Compare the model with a " +
				"control on held-out data, or test the scores with hone.check_scores."},
		},
		"a campaign with a control is not": {
			note:    ScoresUnverified.With(),
			context: Context{HasControl: true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			sentences := []string{Sentence(c.note)}

			if got := Show(sentences, []Note{c.note}, c.context); !slices.Equal(got, c.want) {
				t.Errorf("with codes: got %q, want %q", got, c.want)
			}
			if got := Show(sentences, nil, c.context); !slices.Equal(got, c.want) {
				t.Errorf("without codes: got %q, want %q", got, c.want)
			}
		})
	}
}

func TestEveryRewordingAppliesWithAndWithoutStoredCodes(t *testing.T) {
	for kind, phrase := range rewordings {
		note := Note{Code: kind.code, Args: slices.Repeat([]string{"x"}, len(kind.verbs))}

		for _, coded := range [][]Note{{note}, nil} {
			got := Show([]string{Sentence(note)}, coded, Context{})

			if !strings.Contains(got[0], phrase.shown) {
				t.Errorf("with %d codes: got %q, want it to contain %q", len(coded), got[0], phrase.shown)
			}
		}
	}
}

func TestASentenceWithAnUnknownCodeIsShownAsStored(t *testing.T) {
	sentences := []string{"A later release wrote this."}

	if got := Show(sentences, []Note{{Code: "later"}}, Context{}); !slices.Equal(got, sentences) {
		t.Errorf("got %q, want %q", got, sentences)
	}
}

func TestProtectionsStateTheirRemedyOnce(t *testing.T) {
	coded := []Note{
		FactorFixed.With("size", "it determines the box"),
		FloorIsOne.With(),
		FactorRestrained.With("zoom", "area"),
	}
	want := []string{
		"Factor size is not tilted, because it determines the box.",
		"Factor zoom does not follow the scores, which would minimise the area of the labelled objects.",
		"To tilt such a factor nevertheless, give it tilt: true in the space.",
	}
	sentences := lists.Map(coded, Sentence)

	if got := Protections(sentences, coded); !slices.Equal(got, want) {
		t.Errorf("with codes: got %q, want %q", got, want)
	}
	if got := Protections(sentences, nil); !slices.Equal(got, want) {
		t.Errorf("without codes: got %q, want %q", got, want)
	}
}

func TestTheCodeAndNotTheSentenceDecidesANotesKind(t *testing.T) {
	lookalike := Damped.With(Sentence(FactorFixed.With("size", "it determines the box")))

	if got := Protections([]string{Sentence(lookalike)}, []Note{lookalike}); got != nil {
		t.Errorf("got the protections %q, want none", got)
	}
}
