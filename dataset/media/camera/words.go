package camera

import (
	"slices"
	"strings"
	"unicode"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

// These words show what a file, key or factor holds. Anything that they do not name is in doubt.
var (
	classWords      = newVocabulary("class classes cls label category digit character char letter kind type name")
	identifierWords = newVocabulary(`id idx index uuid seed score confidence iscrowd difficult occluded
		file filename path source split version generator license licence date timestamp`)
	maskWords = newVocabulary(`mask seg segmap segment segmentation semantic panoptic instance label labelmap class id
		index indexob indexma alpha matte trimap`)
	depthWords = newVocabulary("depth depthmap distance mist z")
	// viewWords make up the name of another photograph of the scene, such as right.png or frame_2.png.
	viewWords = newVocabulary(`left right l r stereo view cam camera eye frame image img im rgb
		first second next prev previous`)
	// midlineWords make up the names of keypoints that are their own mirror images.
	midlineWords = newVocabulary(`nose head forehead chin mouth neck chest thorax spine pelvis root tail
		centre center mid middle top bottom tip base`)
)

// These words show that something in the form of a class depends on the framing all the same.
var (
	textWords    = newVocabulary("text word transcript transcription string caption sentence captcha plate")
	measureWords = newVocabulary(`count num n quantity total density heatmap dot point x y dx dy cx cy row col column
		position pos location place quadrant corner side offset shift size scale zoom width height length radius
		diameter area distance angle rotation orientation direction heading skew tilt yaw pitch roll hour minute`)
	// spatialWords make up a value that is a position, size or amount, such as top_left.
	spatialWords = newVocabulary(`left right top bottom upper lower up down above below centre center centred centered
		middle off edge corner north south east west ne nw se sw near far close tiny small medium large big wide narrow
		tall short long horizontal vertical diagonal upright tilted rotated straight aligned misaligned few many deg px`)
	sideWords = newVocabulary("left right clockwise counterclockwise anticlockwise")
)

// vocabulary is a set of words in lower case. It also has their plurals.
type vocabulary map[string]bool

func newVocabulary(words string) vocabulary { return lists.Set(strings.Fields(words)) }

func (v vocabulary) has(word string) bool { return v[word] || v[strings.TrimSuffix(word, "s")] }

func (v vocabulary) hasAnyOf(name string) bool { return slices.ContainsFunc(wordsOf(name), v.has) }

func (v vocabulary) hasAllOf(name string) bool {
	words := wordsOf(name)
	return len(words) > 0 && lists.Count(words, v.has) == len(words)
}

// hasLastOf looks at the word that says what a name denotes: text_colour is a colour.
func (v vocabulary) hasLastOf(name string) bool {
	words := wordsOf(name)
	return len(words) > 0 && v.has(words[len(words)-1])
}

// wordsOf returns the runs of letters in a name, in lower case.
func wordsOf(name string) []string {
	name = strings.ToLower(annotation.SeparateWords(name, " "))
	return strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsLetter(r) })
}

// namesMeasure reports whether a name denotes a text, count, position, size or angle.
func namesMeasure(name string) bool { return measureWords.hasAnyOf(name) || textWords.hasLastOf(name) }

// areSpatial reports whether at least half of some classes are positions, sizes or amounts.
func areSpatial(classes []string) bool {
	return len(classes) > 1 && 2*lists.Count(classes, spatialWords.hasAllOf) >= len(classes)
}
