package roundnote

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Note is one remark of a round on its decision.
type Note struct {
	Code string   `json:"code" doc:"The kind of note, such as ban_expired"`
	Args []string `json:"args,omitempty" doc:"The names and figures in the note's sentence, in that order"`
}

// Kind is a kind of note.
type Kind struct {
	code string
	// verbs are the formatting verbs of the sentence, and texts what comes before, between and after them.
	verbs, texts []string
}

var (
	formatVerb = regexp.MustCompile(`%[.\d]*[a-z]`)
	kinds      = map[string]*Kind{} // by code
)

// declare registers a kind. format is its sentence, as for [fmt.Sprintf].
func declare(code, format string) *Kind {
	kinds[code] = &Kind{code: code, verbs: formatVerb.FindAllString(format, -1), texts: formatVerb.Split(format, -1)}
	return kinds[code]
}

// With returns a note of this kind. It needs one argument for each verb of the sentence.
func (k *Kind) With(args ...any) Note {
	note := Note{Code: k.code}
	for i, verb := range k.verbs {
		note.Args = append(note.Args, fmt.Sprintf(verb, args[i]))
	}
	return note
}

// IsOneOf reports whether a note has one of the wanted kinds.
func IsOneOf(note Note, wanted []*Kind) bool { return slices.Contains(wanted, kinds[note.Code]) }

// Sentence returns the sentence that a round stores for a note, or "" if this build does not know the note's kind.
func Sentence(note Note) string {
	kind := kinds[note.Code]
	if kind == nil || len(note.Args) != len(kind.verbs) {
		return ""
	}

	sentence := kind.texts[0]
	for i, arg := range note.Args {
		sentence += arg + kind.texts[i+1]
	}
	return sentence
}

// examined lists the kinds that [Show] and [Protections] treat specially.
var examined = []*Kind{
	TooFewRows, TooFewRowsButTilted, TooFewRowsForDeployment, TooFewRowsOfObjective,
	ObjectivesCombined, OrderReduced, StrategyLearnability, PinExpired, BanExpired,
	MissingValuesDiffer, ScoresUnverified, FactorFixed, FactorRestrained,
}

// ArgumentsOf returns the arguments of all of a round's notes of an examined kind.
func ArgumentsOf(wanted *Kind, sentences []string, coded []Note) (all []string) {
	for _, sentence := range sentences {
		if kind, args := identify(sentence, coded); kind == wanted {
			all = append(all, args...)
		}
	}
	return all
}

// identify returns the kind and arguments of one of a round's sentences. The kind may be nil unless it is examined.
func identify(sentence string, coded []Note) (*Kind, []string) {
	if i := slices.IndexFunc(coded, func(note Note) bool { return Sentence(note) == sentence }); i >= 0 {
		return kinds[coded[i].Code], coded[i].Args
	}

	for _, kind := range examined {
		if args, ok := kind.parse(sentence); ok {
			return kind, args
		}
	}
	return nil, nil
}

// parse recovers the arguments from the sentence of a round without codes, if the sentence is of this kind.
func (k *Kind) parse(sentence string) (args []string, ok bool) {
	rest, ok := strings.CutPrefix(sentence, k.texts[0])
	for _, text := range k.texts[1:] {
		arg, after, found := strings.Cut(rest, text)
		args = append(args, arg)
		rest = after
		ok = ok && found
	}
	return args, ok && rest == ""
}
