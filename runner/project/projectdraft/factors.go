package projectdraft

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/space"
)

// factor is something that the space may vary.
type factor struct {
	name string
	// parameters get its value. Two are the ends of a range.
	parameters []*parameter
	// A factor has levels, or else a range.
	levels []string
	interval
	isInteger bool
	// lowerEnd, if set, stays the lower end of the generator's own range. The factor is then the upper one.
	lowerEnd string
	// doubt says why the factor is only a comment, and remark how its range was chosen.
	doubt, remark string
	// isRejected is set if calls have shown that it is no factor. It is then not even suggested.
	isRejected bool
	// isObscure is set if the user would not recognise its name.
	isObscure bool
}

// settings gives the factor's parameters a value.
func (f *factor) settings(value string) []setting {
	first := f.parameters[0]
	switch {
	case len(f.parameters) == 2 && f.lowerEnd != "":
		return []setting{set(f.parameters[1], value)}
	case len(f.parameters) == 2:
		return []setting{set(first, value), set(f.parameters[1], value)}
	case f.setsBothEnds():
		return []setting{set(first, cmp.Or(f.lowerEnd, value), value)}
	}
	return []setting{set(first, value)}
}

func (f *factor) setsBothEnds() bool {
	return len(f.parameters) == 2 || (len(f.parameters[0].Items) == 2 && f.parameters[0].Calls == "")
}

func (f *factor) placeholders() []setting { return f.settings("{" + f.name + "}") }

var (
	lookWords = newVocabulary(`angles? rot rotat\w+ degrees? theta skew shear tilt yaw pitch roll scale zoom size radius
		blur sigma noise snr bright\w* contrast gamma exposure saturation hue sharp\w* quality opacity alpha thickness
		stroke light\w* intensity energy strength distance elevation distort\w* perspective margins? pad(ding)? spacing
		density speed gain volume amplitude freq\w*`)
	positionWords = newVocabulary(`[cdpt]?[xyz] pos position loc location cent(er|re) left right top bottom start end pt
		point row col offset`)
	colourWords = newVocabulary(`colou?rs? rgba? r g b red green blue fill`)
	labelWords  = newVocabulary(`labels? class(es)? cls category digits? chars? letter text word idx index id seed type
		kind choice answer target`)
	// fixedWords name pairs of numbers that are no ranges, and numbers that do not shape a sample.
	fixedWords = newVocabulary(`shape resolution res dims? figsize dsize ksize grid weights? probs? splits? mean version
		workers? threads? jobs attempts retries tries dpi channels batch port [xy]lim`)
	imageSize  = regexp.MustCompile(`(?i)(image|img|canvas|output|input|target|frame)[._-]?(size|width|height)$`)
	rangeWords = newVocabulary(`ranges? limits? bounds interval between`)
	lowWords   = newVocabulary(`min minimum low lower lo`)
	highWords  = newVocabulary(`max maximum high upper hi`)
	emptyWords = newVocabulary(`args kwargs params self init random rand get add apply draw make create gen generate`)
	randomCall = regexp.MustCompile(`(?:^|\.)(uniform|randint|randrange|integers|gauss|normal|normalvariate|choice)$`)
)

// randomFunction returns the last part of the name of a function that draws a random value, or "".
func randomFunction(name string) string { return strings.TrimPrefix(randomCall.FindString(name), ".") }

// These bound the factors that a small run can weigh, and the comments that a user will read.
const (
	maxFactors = 12
	maxDoubts  = 8
)

// findFactors returns the candidates among the parameters that the plan leaves, the most promising first.
func (d *drafter) findFactors() []*factor {
	isTaken := lists.Set(lists.Map(d.plan.settings(), func(s setting) *parameter { return s.parameter }))
	isOutput := d.outputFiles()
	free := lists.Filter(d.parameters(), func(p *parameter) bool {
		isInOutput := !p.isInCommand() && isOutput[digitRun.ReplaceAllString(p.file, "0")]
		return !isTaken[p] && !isInOutput && d.isReached(p) && d.isMentioned(p) && !d.isDefaultOfFlag(p)
	})

	var factors []*factor
	isRange := map[string]bool{} // by the words of a parameter's name
	for _, find := range []func(*parameter, []*parameter) *factor{fromEnds, d.fromPair, d.fromDraw, fromLoneValue} {
		for _, p := range free {
			// A range reaches the code through further names and calls, which must stay as they are.
			isPassedOn := func(text string) bool { return isRange[strings.Join(wordsOf(lastPart(text)), "_")] }
			isRepeated := slices.ContainsFunc(p.Items, isPassedOn) || (p.Calls == "" && isPassedOn(p.Name))
			if isTaken[p] || (p.isInCode() && isRepeated) {
				continue
			}

			f := find(p, free)
			if f == nil {
				continue
			}
			factors = append(factors, f)
			for _, used := range f.parameters {
				isTaken[used] = true
				if f.setsBothEnds() && len(wordsOf(used.Name)) > 1 {
					isRange[strings.Join(wordsOf(used.Name), "_")] = true
				}
			}
		}
	}

	rank := func(f *factor) int { return min(1, lists.Count(wordsOf(f.name), lookWords.MatchString)) }
	slices.SortStableFunc(factors, func(a, b *factor) int { return rank(b) - rank(a) })
	return factors
}

// outputFiles has the relative paths that calls have written, with 0 for each number. A generator may read such files
// of an earlier dataset.
func (d *drafter) outputFiles() map[string]bool {
	return lists.Set(lists.Map(lists.SortedKeys(d.outputs), func(path string) string {
		return digitRun.ReplaceAllString(d.relative(path), "0")
	}))
}

// isDefaultOfFlag reports whether a value in a file has the name and the numbers of a flag, which then overrides it.
func (d *drafter) isDefaultOfFlag(p *parameter) bool {
	isEqual := func(a, b string) bool { return isNumber(a) && numberOf(a) == numberOf(b) }
	return !p.isInCommand() && p.Calls == "" && slices.ContainsFunc(d.command.parameters, func(flag *parameter) bool {
		hasSameItems := len(p.Items) > 0 && slices.EqualFunc(p.Items, flag.Items, isEqual)
		hasSameValue := hasSameItems || isEqual(p.Text, flag.Text)
		return hasSameValue && p.Name != "" && slices.Equal(wordsOf(p.Name), wordsOf(flag.Name))
	})
}

// isMentioned is false for a variable that no code uses.
func (d *drafter) isMentioned(p *parameter) bool {
	isVariable := p.isInCode() && p.Key == p.Scope+p.Name
	return !isVariable || strings.Count(d.code, p.Name) > 1
}

// newRange returns nil unless the ends are ascending numbers.
func newRange(name, lowText, highText string, parameters ...*parameter) *factor {
	low, hasLow := parseNumber(lowText)
	high, hasHigh := parseNumber(highText)
	if !hasLow || !hasHigh || low >= high {
		return nil
	}

	isShare := low == 0 && high == 1 && !numberWords.occursIn(name)
	return &factor{
		name:       name,
		parameters: parameters,
		interval:   interval{low, high},
		isInteger:  isInteger(lowText) && isInteger(highText) && !parameters[0].declared.IsReal && !isShare,
	}
}

// parentKey returns the key of what contains a parameter.
func parentKey(p *parameter) string { return strings.TrimSuffix(p.Key, lastPart(p.Key)) }

// fromEnds finds a range such as MIN_SIZE and MAX_SIZE.
func fromEnds(low *parameter, free []*parameter) *factor {
	if !lowWords.occursIn(low.Name) || low.IsElement || randomFunction(low.PassedTo) != "" {
		return nil
	}
	name := lowWords.removeFrom(low.Name)
	high, isFound := lists.First(free, func(p *parameter) bool {
		isBeside := p.file == low.file && parentKey(p) == parentKey(low)
		return isBeside && highWords.occursIn(p.Name) && highWords.removeFrom(p.Name) == name
	})
	if !isFound {
		return nil
	}
	return withDoubt(newRange(cmp.Or(name, qualifierOf(low, "")), low.Text, high.Text, low, high))
}

// mayBeNoRange is the doubt about two numbers, until the probe sees a random number drawn between them.
const mayBeNoRange = "it may be no range"

// fromPair finds a range such as [4, 8].
func (d *drafter) fromPair(p *parameter, _ []*parameter) *factor {
	isFixed := fixedWords.occursIn(p.Name) || imageSize.MatchString(p.Name)
	isNamedRange := rangeWords.occursIn(p.Name)
	if len(p.Items) != 2 || p.Calls != "" || p.Name == "" || (isFixed && !isNamedRange) {
		return nil
	}
	f := withDoubt(newRange(rangeWords.removeFrom(p.Name), p.Items[0], p.Items[1], p))
	if f == nil {
		return nil
	}

	isDrawnFrom := regexp.MustCompile(`(uniform|randint|randrange|integers)\([^()\n]*\b` + regexp.QuoteMeta(p.Name) + `\b`)
	if !isNamedRange && !isDrawnFrom.MatchString(d.code) {
		f.doubt = cmp.Or(f.doubt, mayBeNoRange)
	}
	return f
}

// withDoubt marks a range that one value should not replace. The factor may be nil.
func withDoubt(f *factor) *factor {
	if f == nil {
		return nil
	}
	switch {
	case lookWords.occursIn(f.name):
	case positionWords.occursIn(f.name), colourWords.occursIn(f.name):
		f.doubt = "it keeps the samples of a call apart"
	case labelWords.occursIn(f.name):
		f.doubt = "it may decide the label"
	}
	return f
}

// isOverridden reports whether a parameter is a function's default, for which some call passes a value.
func (d *drafter) isOverridden(p *parameter) bool {
	passesIt := func(q *parameter) bool { return q.Name == p.Name && q.PassedTo != "" && q.Scope != p.Scope }
	return strings.HasPrefix(p.Preceding, "def ") && slices.ContainsFunc(d.inFiles, passesIt)
}

// maxDrawsPerSample separates a draw for each object from one for each pixel or speck.
const maxDrawsPerSample = 8

// fromDraw finds a call such as random.uniform(-10, 10).
func (d *drafter) fromDraw(p *parameter, _ []*parameter) *factor {
	function := randomFunction(p.Calls)
	if function == "choice" {
		return d.fromChoice(p)
	}
	if function == "" || len(p.Items) != 2 || strings.Contains(p.Text, "size=") {
		return nil
	}

	low := d.constant(p.Items[0], p)
	high := d.constant(p.Items[1], p)
	isNormal := function == "gauss" || strings.HasPrefix(function, "normal")
	if isNormal && isNumber(low) && isNumber(high) {
		mean := numberOf(low)
		deviation := numberOf(high)
		low = formatNumber(mean - 2*deviation)
		high = formatNumber(mean + 2*deviation)
	}
	f := withDoubt(newRange(nameOfDraw(p), low, high, p))
	if f == nil {
		return nil
	}

	f.isInteger = function != "uniform" && !isNormal
	isNumPy := strings.HasPrefix(p.Calls, "np.") || strings.HasPrefix(p.Calls, "numpy.")
	if f.isInteger && (function != "randint" || isNumPy) {
		f.high--
	}
	if f.high <= f.low {
		return nil
	}

	// A name from the words around a call may be that of a function, or of several variables.
	isLoop := strings.HasPrefix(p.Preceding, "for ")
	target, _, _ := strings.Cut(p.Preceding, "=")
	isOfSeveral := strings.Contains(target, ",") && !strings.Contains(target, "(")
	f.isObscure = p.Name == "" && !isLoop && (isOfSeveral || !lookWords.occursIn(f.name))
	if isNormal && len(d.baseline.samples) > 0 && isRow(d.baseline.samples[0]) {
		f.doubt = cmp.Or(f.doubt, "it may be the noise of a label, which one value would shift")
	}
	f.doubt = cmp.Or(f.doubt, d.doubtOfDraw(f))
	return f
}

func (d *drafter) doubtOfDraw(f *factor) string {
	p := f.parameters[0]
	samples := max(d.explored.labels.samples, len(d.explored.samples), 1)
	draws := float64(d.explored.runs[sourceLine{p.file, p.Line}]) / float64(samples)
	isLook := lookWords.occursIn(f.name)
	isLoop := strings.HasPrefix(p.Preceding, "for ") // its line also runs for each iteration
	isAmount := isLoop || (numberWords.occursIn(f.name) && len(wordsOf(f.name)) > 1)
	isCondition := strings.Contains(p.Preceding, "if ") || strings.HasSuffix(p.Preceding, "[")

	switch {
	case isCondition, f.isInteger && f.low <= 1 && !isLook && !isAmount, f.interval == interval{0, 1} && !isLook:
		return "it may choose among cases"
	case !isLoop && (draws > maxDrawsPerSample || (draws > 1 && !isLook)):
		return "a sample draws it several times"
	case f.isObscure && !isAmount, !isLook && !isAmount && (len(p.Name) < 3 || p.IsElement):
		return "its purpose is unclear"
	}
	return ""
}

// nameOfDraw names a random call after its variable, or else after the words before it.
func nameOfDraw(p *parameter) string {
	if p.Name != "" && p.PassedTo == "" {
		return p.Name
	}
	target, _, isAssigned := strings.Cut(p.Preceding, "=")
	isAssigned = isAssigned && !strings.Contains(target, "(")
	if isAssigned && (positionWords.occursIn(target) || colourWords.occursIn(target)) {
		return target
	}

	// Only the innermost argument describes the call.
	near := p.Preceding[strings.LastIndex(p.Preceding, ",")+1:]
	looks := lists.Filter(wordsOf(near), lookWords.MatchString)
	switch {
	case len(looks) > 0:
		return strings.Join(lists.Head(slices.Compact(looks), 2), "_")
	case p.Name != "":
		return p.Name
	case strings.HasPrefix(p.Preceding, "for "):
		return qualifierOf(p, "") + "_repeats"
	case isAssigned:
		return target
	}
	return lastPart(p.PassedTo)
}

// constant returns the number that an argument of a call denotes, if it names one parameter, and otherwise the argument.
func (d *drafter) constant(argument string, call *parameter) string {
	name, isNegated := strings.CutPrefix(argument, "-")
	named := lists.Filter(d.parameters(), func(p *parameter) bool {
		isVisible := strings.Contains(name, ".") || (p.isInCode() && (p.Scope == "" || p.Scope == call.Scope))
		return p.Name == lastPart(name) && isVisible
	})
	if isNumber(argument) || len(named) != 1 || d.isOverridden(named[0]) {
		return argument
	}
	if isNegated {
		return "-" + named[0].Text
	}
	return named[0].Text
}

var plainLevel = regexp.MustCompile(`^[\w.-]+$`)

// fromChoice finds a call such as random.choice(["day", "night"]).
func (d *drafter) fromChoice(p *parameter) *factor {
	if len(p.Items) != 1 || p.Name == "" {
		return nil
	}
	list, isFound := lists.First(d.inFiles, func(q *parameter) bool { return q.Text == p.Items[0] && len(q.Items) > 1 })
	if !isFound || list.Calls != "" || !all(list.Items, pythonString.MatchString) {
		return nil
	}
	levels := lists.Map(list.Items, func(item string) string { return strings.Trim(item, `"'`) })
	levels = lists.SortedKeys(lists.Set(levels))
	return &factor{name: p.Name, parameters: []*parameter{p}, levels: levels, doubt: "it may decide the label"}
}

// fromLoneValue suggests a factor for a flag with choices, or for a single number.
func fromLoneValue(p *parameter, _ []*parameter) *factor {
	f := &factor{name: p.Name, parameters: []*parameter{p}}
	if len(p.declared.Choices) > 1 && !p.declared.IsList {
		f.levels = p.declared.Choices
		f.doubt = "you use only one of these"
		return f
	}

	value, isValue := parseNumber(p.Text)
	isSetting := !p.isInCode() || p.Key == p.Name || lookWords.occursIn(p.Name)
	isFixed := fixedWords.occursIn(p.Name) || imageSize.MatchString(p.Name) || seedName.MatchString(p.Name) ||
		outputWords.occursIn(p.Name) || formatWords.occursIn(p.Name)
	isCounting := (value == 0 && p.isInCode()) || (numberWords.occursIn(p.Name) && sampleWords.occursIn(p.Name))
	if !isValue || !isSetting || isFixed || isCounting || p.IsElement || (p.Name == "" && !p.isGiven()) {
		return nil
	}

	f.isInteger = isInteger(p.Text) && !p.declared.IsReal
	f.interval = around(value, f.isInteger)
	f.doubt = "this range is a guess"
	return f
}

var callArguments = regexp.MustCompile(`[\w.]*\(.*\)`)

// qualifierOf returns the innermost meaningful name around a parameter, other than the given one, or "".
func qualifierOf(p *parameter, name string) string {
	path := p.Scope + callArguments.ReplaceAllString(strings.TrimPrefix(p.Key, p.Scope), "")
	for _, part := range slices.Backward(strings.Split(path, ".")) {
		if words := emptyWords.removeFrom(part); words != "" && words != name && part != p.Name {
			return words
		}
	}
	return ""
}

// nameFactors makes the names valid and different.
func nameFactors(factors []*factor) {
	uses := map[string]int{}
	for _, f := range factors {
		f.name = cmp.Or(emptyWords.removeFrom(f.name), qualifierOf(f.parameters[0], ""), "parameter")
		if f.doubt == "" {
			uses[f.name]++
		}
	}

	isTaken := lists.Set([]string{"dir", "count", "seed", "scenarios", "class", "label"})
	for _, f := range factors {
		isShared := uses[f.name] > 1 || (uses[f.name] > 0 && f.doubt != "")
		if isShared || isTaken[f.name] || space.ReservedColumns[f.name] {
			f.name = humanize.Optional("%s_", qualifierOf(f.parameters[0], f.name)) + f.name
		}
		stem := humanize.Clip(f.name, 40)
		f.name = stem
		for n := 2; isTaken[f.name] || space.ReservedColumns[f.name]; n++ {
			f.name = fmt.Sprint(stem, "_", n)
		}
		isOwnFlag := f.parameters[0].isGiven() && f.parameters[0].flag != ""
		isMeaningless := len(stem) < 3 || stem == "parameter" || f.name != stem
		f.isObscure = f.isObscure || (isMeaningless && !isOwnFlag)
		isTaken[f.name] = true
	}
}
