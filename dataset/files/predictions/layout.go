package predictions

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/summary"
	"hone/internal/lists"
)

// The headings of columns, without their case, separators and numbers. Each list is in order of preference.
var (
	// FileHeadings name a column with the images' files.
	FileHeadings = strings.Fields("file filename filepath path image imagepath imagename img imgpath")
	// idWords name a column whose numbers may be IDs.
	idWords   = strings.Fields("imageid id key")
	fileWords = slices.Concat([]string{"example"}, FileHeadings, []string{"stem"}, idWords)

	// predictionWords name the model's answer, which outranks any score.
	predictionWords = strings.Fields("prediction predictions predicted pred preds ypred predictedclass predclass " +
		"predictedlabel predlabel predictionlabel")
	nameWords   = strings.Fields("classname labelname name names")
	labelWords  = strings.Fields("label labels class classes cls category")
	numberWords = strings.Fields("index indices classid classindex classidx labelid categoryid")
	classWords  = slices.Concat(predictionWords, nameWords, labelWords, numberWords)

	// The word "" is that of columns such as 0, 1 and 2.
	scoreWords = append(strings.Fields("confidence confidences conf confs score scores probability probabilities prob probs "+
		"proba probas p softmax logit logits output outputs"), "")
)

const scorePattern = `conf(?:idence)?s?|scores?|prob(?:a|ability|abilitie)?s?|logits?`

var (
	separators = regexp.MustCompile(`[^\pL\pN]+`)
	// numbered splits a heading such as top1conf or prob0.
	numbered = regexp.MustCompile(`^(?:top(\d+))?(.*?)(\d*)$`)
	// qualifiedScore matches a heading such as maxprob.
	qualifiedScore = regexp.MustCompile(`^(?:top|max|class|pred|predicted|prediction)(` + scorePattern + `)$`)
	// prefixed matches p_cat and P(cat), and suffixed cat_score.
	prefixed = regexp.MustCompile(`^(?i)(p|` + scorePattern + `)[ _.:(]+(.+?)\)?$`)
	suffixed = regexp.MustCompile(`^(?i)(.+?)[ _.]+(` + scorePattern + `)$`)
)

// group is a column, or several with one meaning, such as prob_0 and prob_1.
type group struct {
	word    string
	columns []int
	// keys has each column's number or class. It is nil for a single column without one.
	keys []string
	// isByClass is set if the keys are the names of classes.
	isByClass bool
}

func (g *group) isPrediction() bool { return slices.Contains(predictionWords, g.word) }

func (g *group) isLogit() bool { return strings.HasPrefix(g.word, "logit") }

// layout says what the columns of a row mean.
type layout struct {
	// names are the headings after the user's renaming, and words those without case and separators.
	names, words []string
	// file and margin are columns, or -1. The scanner finds the file by its value.
	file, margin int
	// classes and scores are in order of preference.
	classes, scores []*group
	// others are the columns without a meaning.
	others []int
	// isPartial is set if only some of the classes have a column under their own name, and none has the prediction.
	isPartial bool
}

// layouts remembers the layout of each header, because JSON repeats it in every row.
type layouts struct {
	rename  map[string]string
	classes *summary.Classes
	// count is the number of the model's own classes.
	count    int
	byHeader map[string]*layout
	bytes    int
}

func (ls *layouts) of(header []string) *layout {
	const maxRemembered = 1 << 20 // bytes of headers

	key := strings.Join(header, "\x00")
	if known := ls.byHeader[key]; known != nil && len(known.names) == len(header) {
		return known
	}
	if ls.byHeader == nil || ls.bytes > maxRemembered {
		ls.byHeader = map[string]*layout{}
		ls.bytes = 0
	}
	ls.bytes += len(key)
	ls.byHeader[key] = ls.newLayout(lists.Map(header, strings.Clone))
	return ls.byHeader[key]
}

func wordOf(heading string) string { return separators.ReplaceAllString(strings.ToLower(heading), "") }

// renamed applies the user's names. A column that had such a name before loses it.
func (ls *layouts) renamed(header []string) []string {
	names := slices.Clone(header)
	for _, from := range lists.SortedKeys(ls.rename) {
		column := slices.IndexFunc(header, func(name string) bool { return strings.EqualFold(name, from) })
		if column < 0 {
			continue
		}
		for i := range names {
			if names[i] == header[i] && wordOf(names[i]) == wordOf(ls.rename[from]) {
				names[i] = ""
			}
		}
		names[column] = ls.rename[from]
	}
	return names
}

func (ls *layouts) newLayout(header []string) *layout {
	l := &layout{names: ls.renamed(header), file: -1, margin: -1}
	l.words = lists.Map(l.names, wordOf)

	// A class may be called label or 3. A column has such a class's score only if all classes have one.
	ofClasses := lists.Filter(l.names, ls.classes.Has)
	hasAllClasses := len(ofClasses) >= ls.count && !ls.classes.AreNumbers(ofClasses)

	var groups []*group
	add := func(column int, word, key string, isByClass bool) {
		g, found := lists.First(groups, func(g *group) bool {
			return g.word == word && g.isByClass == isByClass && g.keys != nil && key != ""
		})
		if !found {
			g = &group{word: word, isByClass: isByClass}
			groups = append(groups, g)
		}
		g.columns = append(g.columns, column)
		if key != "" {
			g.keys = append(g.keys, key)
		}
	}
	for i, name := range l.names {
		word, number, isKnown := splitHeading(l.words[i])
		affix, class := splitAffix(name)
		switch {
		case name == "": // the index of pandas
		case hasAllClasses && ls.classes.Has(name):
			add(i, "", name, true)
		case l.words[i] == "margin":
			l.margin = i
		case isKnown:
			add(i, word, number, false)
		case ls.classes.Has(name):
			add(i, "", name, true)
			l.isPartial = true
		case affix != "":
			add(i, affix, class, true)
		default:
			l.others = append(l.others, i)
		}
	}

	for _, g := range groups {
		ls.place(l, g)
	}
	l.isPartial = l.isPartial && !slices.ContainsFunc(l.classes, (*group).isPrediction)
	lists.SortBy(l.classes, func(g *group) int { return slices.Index(classWords, g.word) })
	lists.SortBy(l.scores, func(g *group) int { return slices.Index(scoreWords, g.word) })
	return l
}

// place adds a group to a layout.
func (ls *layouts) place(l *layout, g *group) {
	if !g.isByClass && g.keys != nil { // JSON may sort prob_10 before prob_2
		order := lists.Indices(len(g.keys))
		lists.SortBy(order, func(i int) float64 { return value{text: g.keys[i]}.number() })
		g.columns = lists.Map(order, func(i int) int { return g.columns[i] })
		g.keys = lists.Map(order, func(i int) string { return g.keys[i] })
	}

	// Columns such as blur_score and p_value are about something else.
	namesNoClass := g.isByClass && !slices.ContainsFunc(g.keys, ls.classes.Has) && (ls.count > 0 || len(g.keys) == 1)
	switch {
	case namesNoClass:
		l.others = append(l.others, g.columns...)
	case !g.isByClass && slices.Contains(classWords, g.word):
		l.classes = append(l.classes, g)
	default:
		l.scores = append(l.scores, g)
	}
}

// splitHeading returns the word of a class's or a score's column, and its number, if it has one.
func splitHeading(heading string) (word, number string, isKnown bool) {
	match := numbered.FindStringSubmatch(heading)
	word = match[2]
	number = cmp.Or(match[1], match[3])
	if qualified := qualifiedScore.FindStringSubmatch(word); qualified != nil {
		word = qualified[1]
	}
	if word == "" && match[1] != "" {
		word = predictionWords[0]
	}
	return word, number, heading != "" && (slices.Contains(classWords, word) || slices.Contains(scoreWords, word))
}

// splitAffix returns the parts of a heading such as p_cat, or "".
func splitAffix(heading string) (affix, class string) {
	if match := prefixed.FindStringSubmatch(heading); match != nil {
		return strings.ToLower(match[1]), match[2]
	}
	if match := suffixed.FindStringSubmatch(heading); match != nil {
		return strings.ToLower(match[2]), match[1]
	}
	return "", ""
}
