package projectdraft

import (
	"math"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

var (
	numberWords = newVocabulary(`n nb no num number count cnt total amount quantity qty many times repeats? iter(ation)?s?`)
	sampleWords = newVocabulary(`(n|num)?(samples|images|imgs|examples|frames|rows) sample image img pics? pictures?
		photos renders scenes records items files data dataset captchas? plates? pages variations variants copies`)
	splitWords   = newVocabulary(`train(ing)? val valid(ation)? test(ing)? eval dev`)
	heldOutWords = newVocabulary(`val valid(ation)? test(ing)? eval dev`)
	fillerWords  = newVocabulary(`of to per each generate gen class category size max default set`)
	notCounts    = newVocabulary(`workers? threads? process(es)? jobs cpus? gpus? cores classes channels width height w h
		dim seed start offset index idx attempts retries tries len length chars? min ratio split epochs?`)
	countHelp = regexp.MustCompile(`(?i)(number of|count of|amount of|how many) (\w+ ){0,2}` +
		`(images|samples|examples|to (be )?(generate|create))`)
	// perSample matches the names of a sample's size and contents.
	perSample = regexp.MustCompile(`(image|img|pic|picture|captcha)_size|per_(image|img|sample|scene)`)
	// computedCount matches a product, a quotient or a converted text.
	computedCount = regexp.MustCompile(`^(\d[\d_ *+]+$|[\w.]+ *// *[\w.()]+$|int\((input|os\.|sys\.|\d))`)
)

// maxCountGuesses bounds the parameters that are tried as the count.
const maxCountGuesses = 6

// countScore is higher for a parameter that is more likely the number of samples, and 0 if it cannot be.
func (d *drafter) countScore(p *parameter) float64 {
	value, _ := parseNumber(p.Text)
	isUnset := p.isInCommand() && p.Text == ""
	isWhole := (isInteger(p.Text) && value > 0) || isUnset || computedCount.MatchString(p.Text)
	isOther := notCounts.occursIn(p.Name) || perSample.MatchString(strings.Join(wordsOf(p.Name), "_"))
	if !isWhole || isOther || randomFunction(p.PassedTo) != "" {
		return 0
	}

	hasNumber := numberWords.occursIn(p.Name)
	hasSamples := sampleWords.occursIn(p.Name) || splitWords.occursIn(p.Name) || slices.Contains(wordsOf(p.Name), "per")
	otherWords := fillerWords.removeFrom(splitWords.removeFrom(sampleWords.removeFrom(numberWords.removeFrom(p.Name))))
	isLoop := strings.HasSuffix(p.PassedTo, "range") || strings.HasPrefix(p.Preceding, "while ")

	var score float64
	switch {
	case (hasNumber || hasSamples) && otherWords == "", countHelp.MatchString(p.declared.Help):
		score = 6
	case hasNumber && hasSamples:
		score = 5
	case p.isGiven() && p.Name == "" && value >= usualCount:
		score = 4
	case hasNumber, hasSamples, p.Name != "" && strings.Contains(d.code, "range("+p.Name+")"):
		score = 3
	case isLoop && value != 1 && !labelWords.occursIn(p.Preceding):
		score = 3
	case p.isGiven() && (len(p.Name) < 2 || p.Name == "size"):
		score = 1
	case value >= 50 && p.Name == "" && p.isInCode() && strings.Contains(d.code, "def "+lastPart(p.PassedTo)+"("):
		score = 1
	case value >= 50 && (p.Name == "size" || splitWords.occursIn(p.Preceding)):
		score = 1
	default:
		return 0
	}

	// The command line overrides files, and an argument overrides a default.
	switch {
	case p.isGiven():
		score += 3
	case p.isInCommand():
		score += 2
	case !d.isReached(p), strings.HasPrefix(p.Preceding, "def "):
		score /= 2
	}
	if heldOutWords.occursIn(p.Name + " " + p.Key) {
		score *= 0.9
	}
	return score + math.Log10(1+value)/2
}

// countGuesses returns the ways to set the number of samples, the likeliest first.
func (d *drafter) countGuesses() (guesses [][]setting) {
	candidates := lists.Filter(d.parameters(), func(p *parameter) bool { return d.countScore(p) > 0 })
	lists.SortByDescending(candidates, d.countScore)

	for _, first := range lists.Head(candidates, maxCountGuesses) {
		// A generator may have a count for each split or class. Hone needs no samples of the held-out splits.
		var all, training []setting
		for _, p := range lists.Filter(candidates, func(p *parameter) bool { return areAlike(first, p) }) {
			all = append(all, d.setCount(p)...)
			if p != first && heldOutWords.occursIn(p.Name+" "+p.Key) {
				training = append(training, set(p, "0"))
			} else {
				training = append(training, d.setCount(p)...)
			}
		}
		guesses = append(guesses, training, all)
	}
	return guesses
}

// areAlike reports whether two counts are those of different parts of one dataset.
func areAlike(a, b *parameter) bool {
	if a == b || a.file != b.file || a.Scope != b.Scope || a.PassedTo != b.PassedTo {
		return a == b
	}
	if a.Name == "" && b.Name == "" { // nested loops have different variables
		return a.isInCode() && (a.Preceding == b.Preceding || !strings.HasSuffix(a.PassedTo, "range"))
	}
	return splitWords.removeFrom(a.Name) == splitWords.removeFrom(b.Name)
}

// setCount also lets a loop such as range(1, 101) begin at 0.
func (d *drafter) setCount(p *parameter) []setting {
	settings := []setting{set(p, "{count}")}
	call, isEnd := strings.CutSuffix(p.Key, ".1")
	start, hasStart := lists.First(d.inFiles, func(q *parameter) bool { return q.file == p.file && q.Key == call+".0" })
	if isEnd && hasStart && strings.HasSuffix(p.PassedTo, "range") {
		settings = append(settings, set(start, "0"))
	}
	return settings
}

var (
	seedName     = regexp.MustCompile(`(?i)(seed|random[_-]?state)$`)
	seedFunction = regexp.MustCompile(`(seed|seed_everything|seed_instance|default_rng|Random|RandomState|PCG64)$`)
)

// seedSettings sets the seeds of the command line, or else those of the files.
func (d *drafter) seedSettings() (settings []setting) {
	hasFlag := false
	for _, p := range d.parameters() {
		// In a function, a seed in place of None could restart the random numbers for each sample.
		isUnset := slices.Contains([]string{"", "None", "null"}, p.Text) && p.Scope == "" && p.PassedTo == ""
		isNamed := seedName.MatchString(p.Name) && (isInteger(p.Text) || isUnset) && !hasFlag
		isPassed := seedFunction.MatchString(p.PassedTo) && isInteger(p.Text)
		if (isNamed || isPassed) && d.isReached(p) {
			settings = append(settings, set(p, "{seed}"))
			hasFlag = hasFlag || p.isInCommand()
		}
	}
	return settings
}

func lastPart(dotted string) string { return dotted[strings.LastIndex(dotted, ".")+1:] }
