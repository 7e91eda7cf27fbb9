package roundnote

import (
	"fmt"
	"slices"
	"strings"
)

// Context is what the wording of a round's notes depends on.
type Context struct {
	// Tilted says that sample scores steered the round. It then needs only a few outcomes, which need no factors, so
	// their small number is not presented as a fault.
	Tilted bool
	// HasControl says that the campaign has a control, and so needs no advice to compare with one.
	HasControl bool
}

// rewordings replace phrases of stored sentences for display, mostly terms to which the glossary gives another meaning.
var rewordings = map[*Kind]struct{ stored, shown string }{
	TooFewRows:            {"nothing was searched", "no slices were examined"},
	TooFewRowsOfObjective: {"it was not searched", "its slices were not examined"},
	ObjectivesCombined:    {"each is searched by itself", "each has its own slice discovery"},
	OrderReduced:          {"were searched for", "were examined"},
	StrategyLearnability:  {"are replayed", "are boosted"},
	PinExpired:            {" is over, and holds no more", " has expired"},
	BanExpired:            {" is over, and holds no more", " has expired"},
}

// Show words a round's notes for users. coded is empty for a round that stores only sentences.
func Show(sentences []string, coded []Note, c Context) (shown []string) {
	const enoughRows = "Sample scores steer this round, and need no more outcomes than the %s of %s. " +
		"To boost failing slices as well, post %s or more with factors."

	has := func(kind *Kind) bool {
		return slices.ContainsFunc(coded, func(note Note) bool { return note.Code == kind.code })
	}
	for _, sentence := range sentences {
		kind, args := identify(sentence, coded)
		if phrase, ok := rewordings[kind]; ok {
			sentence = strings.Replace(sentence, phrase.stored, phrase.shown, 1)
		}

		switch kind {
		case TooFewRows, TooFewRowsButTilted, TooFewRowsForDeployment:
			if c.Tilted {
				sentence = fmt.Sprintf(enoughRows, args[0], "the newest model", args[1])
			} else if has(WeakClasses) {
				sentence = strings.Replace(sentence, ", and the round moves towards the base", " besides the classes", 1)
			} else if has(UnseenFailures) {
				sentence = strings.Replace(sentence, ", and the round moves towards the base", "", 1)
			}
		case TooFewRowsOfObjective:
			if c.Tilted {
				sentence = fmt.Sprintf(enoughRows, args[1], args[0], args[2])
			}
		case MissingValuesDiffer:
			sentence = fmt.Sprintf("%s has a value in %s of the rows%s. Of those rows %s, and of the rest %s, "+
				"so findings about %[1]s do not apply to the rest.", args[0], args[1], args[2], args[3], args[4])
		case ScoresUnverified:
			if c.HasControl {
				continue
			}
			// A decision sees only the outcomes that its campaign learns from, so it knows nothing of held-out ones.
			sentence = "The campaign learns from no outcomes on real examples, so its rounds cannot detect scores " +
				"that harm the model; held-out outcomes never affect a round. " +
				"Compare the model with a control on held-out data, or test the scores with hone.check_scores."
		}
		shown = append(shown, sentence)
	}
	return shown
}

// overrideHint ends each note on a protected factor: one that is not tilted, because that would distort the labels.
const overrideHint = "To tilt such a factor nevertheless, give it tilt: true in the space."

// Protections returns a round's notes on protected factors, with their common remedy stated once at the end.
func Protections(sentences []string, coded []Note) (shown []string) {
	for _, sentence := range sentences {
		if kind, _ := identify(sentence, coded); kind == FactorFixed || kind == FactorRestrained {
			shown = append(shown, strings.TrimSuffix(sentence, " "+overrideHint))
		}
	}
	if len(shown) == 0 {
		return nil
	}
	return append(shown, overrideHint)
}
